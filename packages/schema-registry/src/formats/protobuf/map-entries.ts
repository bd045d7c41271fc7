// Descriptors, and the texts that Java prints from them, declare an entry type for each map.
// A record names its message by position, and these writers count the entry types.

import { type Field, isMapEntry, type Message, type ProtoFile } from "@millrace/schema-formats";

/** Returns the entry types that stand before another nested message. */
function countedEntries({ messages }: Message): Message[] {
  const last = messages.findLastIndex((nested) => !isMapEntry(nested));
  return messages.slice(0, last + 1).filter(isMapEntry);
}

/** Returns whether the position of a message depends on an entry type. */
export const hasCountedEntries = ({ messages }: Pick<Message, "messages">): boolean =>
  messages.some((message) => countedEntries(message).length > 0 || hasCountedEntries(message));

function folded(message: Message, scope: string, keepsPositions: boolean): Message {
  const fullName = `${scope}.${message.name}`;
  const kept = new Set(keepsPositions ? countedEntries(message) : []);
  const entries = new Map(
    message.messages
      .filter((nested) => isMapEntry(nested) && !kept.has(nested))
      .map(({ name, fields }) => [name, fields]),
  );
  const fields = message.fields.map((field): Field => {
    const name = field.type.slice(field.type.lastIndexOf(".") + 1);
    const isOwn = `${fullName}.${name}`.endsWith(`.${field.type.replace(/^\./, "")}`);
    const [key, value] = (isOwn && entries.get(name)) || [];
    return key && value ? { ...field, label: "", keyType: key.type, type: value.type } : field;
  });
  const messages = message.messages
    .filter(({ name }) => !entries.has(name))
    .map((nested) => folded(nested, fullName, keepsPositions));
  return { ...message, fields, messages };
}

/**
 * Replaces entry types with `map<K, V>`.
 * @param keepsPositions keeps the entry types whose removal would move another message
 */
export function withMaps(file: ProtoFile, keepsPositions: boolean): ProtoFile {
  const scope = file.name && `.${file.name}`;
  return { ...file, messages: file.messages.map((each) => folded(each, scope, keepsPositions)) };
}
