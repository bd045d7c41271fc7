// The names, numbers and types of the fields in google/protobuf/descriptor.proto.

/** The syntax is proto2, where a field without a label is optional. */
export const descriptorTypes: string = `
  message FileDescriptorSet { repeated FileDescriptorProto file = 1; }
  message FileDescriptorProto {
    string name = 1; string package = 2; repeated string dependency = 3;
    repeated int32 public_dependency = 10; repeated int32 weak_dependency = 11;
    repeated string option_dependency = 15; repeated DescriptorProto message_type = 4;
    repeated EnumDescriptorProto enum_type = 5; repeated ServiceDescriptorProto service = 6;
    repeated FieldDescriptorProto extension = 7; FileOptions options = 8;
    SourceCodeInfo source_code_info = 9; string syntax = 12; Edition edition = 14;
  }
  message DescriptorProto {
    string name = 1; repeated FieldDescriptorProto field = 2;
    repeated FieldDescriptorProto extension = 6; repeated DescriptorProto nested_type = 3;
    repeated EnumDescriptorProto enum_type = 4; repeated ExtensionRange extension_range = 5;
    repeated OneofDescriptorProto oneof_decl = 8; MessageOptions options = 7;
    repeated ReservedRange reserved_range = 9; repeated string reserved_name = 10;
    SymbolVisibility visibility = 11;
    message ExtensionRange { int32 start = 1; int32 end = 2; ExtensionRangeOptions options = 3; }
    message ReservedRange { int32 start = 1; int32 end = 2; }
  }
  message ExtensionRangeOptions {
    repeated UninterpretedOption uninterpreted_option = 999; repeated Declaration declaration = 2;
    FeatureSet features = 50; VerificationState verification = 3;
    message Declaration {
      int32 number = 1; string full_name = 2; string type = 3; bool reserved = 5;
      bool repeated = 6;
    }
    enum VerificationState { DECLARATION = 0; UNVERIFIED = 1; }
  }
  message FieldDescriptorProto {
    string name = 1; int32 number = 3; Label label = 4; Type type = 5; string type_name = 6;
    string extendee = 2; string default_value = 7; int32 oneof_index = 9; string json_name = 10;
    FieldOptions options = 8; bool proto3_optional = 17;
    enum Type {
      TYPE_DOUBLE = 1; TYPE_FLOAT = 2; TYPE_INT64 = 3; TYPE_UINT64 = 4; TYPE_INT32 = 5;
      TYPE_FIXED64 = 6; TYPE_FIXED32 = 7; TYPE_BOOL = 8; TYPE_STRING = 9; TYPE_GROUP = 10;
      TYPE_MESSAGE = 11; TYPE_BYTES = 12; TYPE_UINT32 = 13; TYPE_ENUM = 14; TYPE_SFIXED32 = 15;
      TYPE_SFIXED64 = 16; TYPE_SINT32 = 17; TYPE_SINT64 = 18;
    }
    enum Label { LABEL_OPTIONAL = 1; LABEL_REPEATED = 3; LABEL_REQUIRED = 2; }
  }
  message OneofDescriptorProto { string name = 1; OneofOptions options = 2; }
  message EnumDescriptorProto {
    string name = 1; repeated EnumValueDescriptorProto value = 2; EnumOptions options = 3;
    repeated EnumReservedRange reserved_range = 4; repeated string reserved_name = 5;
    SymbolVisibility visibility = 6;
    message EnumReservedRange { int32 start = 1; int32 end = 2; }
  }
  message EnumValueDescriptorProto {
    string name = 1; int32 number = 2; EnumValueOptions options = 3;
  }
  message ServiceDescriptorProto {
    string name = 1; repeated MethodDescriptorProto method = 2; ServiceOptions options = 3;
  }
  message MethodDescriptorProto {
    string name = 1; string input_type = 2; string output_type = 3; MethodOptions options = 4;
    bool client_streaming = 5; bool server_streaming = 6;
  }
  message FileOptions {
    string java_package = 1; string java_outer_classname = 8; bool java_multiple_files = 10;
    bool java_generate_equals_and_hash = 20; bool java_string_check_utf8 = 27;
    OptimizeMode optimize_for = 9; string go_package = 11; bool cc_generic_services = 16;
    bool java_generic_services = 17; bool py_generic_services = 18; bool deprecated = 23;
    bool cc_enable_arenas = 31; string objc_class_prefix = 36; string csharp_namespace = 37;
    string swift_prefix = 39; string php_class_prefix = 40; string php_namespace = 41;
    string php_metadata_namespace = 44; string ruby_package = 45; FeatureSet features = 50;
    repeated UninterpretedOption uninterpreted_option = 999;
    enum OptimizeMode { SPEED = 1; CODE_SIZE = 2; LITE_RUNTIME = 3; }
  }
  message MessageOptions {
    bool message_set_wire_format = 1; bool no_standard_descriptor_accessor = 2;
    bool deprecated = 3; bool map_entry = 7; bool deprecated_legacy_json_field_conflicts = 11;
    FeatureSet features = 12; repeated UninterpretedOption uninterpreted_option = 999;
  }
  message FieldOptions {
    CType ctype = 1; bool packed = 2; JSType jstype = 6; bool lazy = 5; bool unverified_lazy = 15;
    bool deprecated = 3; bool weak = 10; bool debug_redact = 16; OptionRetention retention = 17;
    repeated OptionTargetType targets = 19; repeated EditionDefault edition_defaults = 20;
    FeatureSet features = 21; FeatureSupport feature_support = 22;
    repeated UninterpretedOption uninterpreted_option = 999;
    message EditionDefault { Edition edition = 3; string value = 2; }
    message FeatureSupport {
      Edition edition_introduced = 1; Edition edition_deprecated = 2;
      string deprecation_warning = 3; Edition edition_removed = 4; string removal_error = 5;
    }
    enum CType { STRING = 0; CORD = 1; STRING_PIECE = 2; }
    enum JSType { JS_NORMAL = 0; JS_STRING = 1; JS_NUMBER = 2; }
    enum OptionRetention { RETENTION_UNKNOWN = 0; RETENTION_RUNTIME = 1; RETENTION_SOURCE = 2; }
    enum OptionTargetType {
      TARGET_TYPE_UNKNOWN = 0; TARGET_TYPE_FILE = 1; TARGET_TYPE_EXTENSION_RANGE = 2;
      TARGET_TYPE_MESSAGE = 3; TARGET_TYPE_FIELD = 4; TARGET_TYPE_ONEOF = 5; TARGET_TYPE_ENUM = 6;
      TARGET_TYPE_ENUM_ENTRY = 7; TARGET_TYPE_SERVICE = 8; TARGET_TYPE_METHOD = 9;
    }
  }
  message OneofOptions {
    FeatureSet features = 1; repeated UninterpretedOption uninterpreted_option = 999;
  }
  message EnumOptions {
    bool allow_alias = 2; bool deprecated = 3; bool deprecated_legacy_json_field_conflicts = 6;
    FeatureSet features = 7; repeated UninterpretedOption uninterpreted_option = 999;
  }
  message EnumValueOptions {
    bool deprecated = 1; FeatureSet features = 2; bool debug_redact = 3;
    FieldOptions.FeatureSupport feature_support = 4;
    repeated UninterpretedOption uninterpreted_option = 999;
  }
  message ServiceOptions {
    FeatureSet features = 34; bool deprecated = 33;
    repeated UninterpretedOption uninterpreted_option = 999;
  }
  message MethodOptions {
    bool deprecated = 33; IdempotencyLevel idempotency_level = 34; FeatureSet features = 35;
    repeated UninterpretedOption uninterpreted_option = 999;
    enum IdempotencyLevel { IDEMPOTENCY_UNKNOWN = 0; NO_SIDE_EFFECTS = 1; IDEMPOTENT = 2; }
  }
  message UninterpretedOption {
    repeated NamePart name = 2; string identifier_value = 3; uint64 positive_int_value = 4;
    int64 negative_int_value = 5; double double_value = 6; bytes string_value = 7;
    string aggregate_value = 8;
    message NamePart { required string name_part = 1; required bool is_extension = 2; }
  }
  message FeatureSet {
    FieldPresence field_presence = 1; EnumType enum_type = 2;
    RepeatedFieldEncoding repeated_field_encoding = 3; Utf8Validation utf8_validation = 4;
    MessageEncoding message_encoding = 5; JsonFormat json_format = 6;
    EnforceNamingStyle enforce_naming_style = 7;
    VisibilityFeature.DefaultSymbolVisibility default_symbol_visibility = 8;
    ProtoLimitsFeature.EnforceProtoLimits enforce_proto_limits = 9;
    message VisibilityFeature {
      enum DefaultSymbolVisibility {
        DEFAULT_SYMBOL_VISIBILITY_UNKNOWN = 0; EXPORT_ALL = 1; EXPORT_TOP_LEVEL = 2;
        LOCAL_ALL = 3; STRICT = 4;
      }
    }
    message ProtoLimitsFeature {
      enum EnforceProtoLimits {
        PROTO_LIMITS_UNKNOWN = 0; LEGACY_NO_EXPLICIT_LIMITS = 1; PROTO_LIMITS2026 = 2;
      }
    }
    enum FieldPresence {
      FIELD_PRESENCE_UNKNOWN = 0; EXPLICIT = 1; IMPLICIT = 2; LEGACY_REQUIRED = 3;
    }
    enum EnumType { ENUM_TYPE_UNKNOWN = 0; OPEN = 1; CLOSED = 2; }
    enum RepeatedFieldEncoding { REPEATED_FIELD_ENCODING_UNKNOWN = 0; PACKED = 1; EXPANDED = 2; }
    enum Utf8Validation { UTF8_VALIDATION_UNKNOWN = 0; VERIFY = 2; NONE = 3; }
    enum MessageEncoding { MESSAGE_ENCODING_UNKNOWN = 0; LENGTH_PREFIXED = 1; DELIMITED = 2; }
    enum JsonFormat { JSON_FORMAT_UNKNOWN = 0; ALLOW = 1; LEGACY_BEST_EFFORT = 2; }
    enum EnforceNamingStyle {
      ENFORCE_NAMING_STYLE_UNKNOWN = 0; STYLE2024 = 1; STYLE_LEGACY = 2; STYLE2026 = 3;
    }
  }
  message FeatureSetDefaults {
    repeated FeatureSetEditionDefault defaults = 1; Edition minimum_edition = 4;
    Edition maximum_edition = 5;
    message FeatureSetEditionDefault {
      Edition edition = 3; FeatureSet overridable_features = 4; FeatureSet fixed_features = 5;
    }
  }
  message SourceCodeInfo {
    repeated Location location = 1;
    message Location {
      repeated int32 path = 1; repeated int32 span = 2; string leading_comments = 3;
      string trailing_comments = 4; repeated string leading_detached_comments = 6;
    }
  }
  message GeneratedCodeInfo {
    repeated Annotation annotation = 1;
    message Annotation {
      repeated int32 path = 1; string source_file = 2; int32 begin = 3; int32 end = 4;
      Semantic semantic = 5;
      enum Semantic { NONE = 0; SET = 1; ALIAS = 2; }
    }
  }
  enum Edition {
    EDITION_UNKNOWN = 0; EDITION_LEGACY = 900; EDITION_PROTO2 = 998; EDITION_PROTO3 = 999;
    EDITION_2023 = 1000; EDITION_2024 = 1001; EDITION_2026 = 1002; EDITION_UNSTABLE = 9999;
    EDITION_1_TEST_ONLY = 1; EDITION_2_TEST_ONLY = 2; EDITION_99997_TEST_ONLY = 99997;
    EDITION_99998_TEST_ONLY = 99998; EDITION_99999_TEST_ONLY = 99999; EDITION_MAX = 2147483647;
  }
  enum SymbolVisibility { VISIBILITY_UNSET = 0; VISIBILITY_LOCAL = 1; VISIBILITY_EXPORT = 2; }`;
