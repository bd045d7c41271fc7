/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */

export { LINK_MECHANISM, LinkLogin, splitLink } from "../auth/link-login.js";
export { DialAddresses } from "../connection/dial-addresses.js";
export { describeCauses, describeError } from "../error-text.js";
export { FROZEN_FROM_MS, IdleTimer, isIdleTimeout, withIdleTimeouts } from "../idle-timeout.js";
export { type KeyEvent, keyEventsIn } from "../keys/key-events.js";
export { type KeyPage, type KeyQuery, NO_LIMIT, readKeyPage } from "../keys/key-page.js";
export {
  KEY_POLL_SESSION_ID,
  KeyPoll,
  type KeyPosition,
  type KeyReport,
  keyReportsIn,
} from "../keys/key-poll.js";
export { throwForKeys } from "../keys/missing-topic.js";
export { type KeyAttempts, PendingKeys } from "../keys/pending-keys.js";
export {
  checkNames,
  checkUnknown,
  nearMissOf,
  refuseUndefinedKeys,
  type Warn,
  warnerOf,
} from "../options/unknown-options.js";
export { printableName } from "../options/wording.js";
export {
  demandGuarantees,
  droppedGuarantee,
  type Guarantees,
  guaranteeProblem,
  mayBeUsersOwn,
  TRANSACTION_SEND,
  writeHints,
} from "../options/write-guarantees.js";
export { ownRecordId } from "../producer-record.js";
export { LASTING_MS, logRetry, type RetriedWork, retryLog } from "../retry-log.js";
export { LongPoll, type PollChanges } from "../waits/long-poll.js";
export { formatMoment, type ImpliedDay } from "./calendar-time.js";
export { Closing, closeLimit, GRACE_MS, readCloseOptions, withClientDefaults } from "./closing.js";
export { isBareNumber, parseDuration, tryParseDuration } from "./duration.js";
export { asOption, duration, millisecondsOf } from "./duration-rule.js";
export { InputError, quoteInput } from "./input-error.js";
export {
  deliveryMoment,
  deliveryMs,
  looksLikeSeconds,
  type Moment,
  searchedMoment,
} from "./moment-rule.js";
export { type PasswordKeys, passwordKeys } from "./password-keys.js";
export { plainConfig, plainSetting } from "./plain-setting.js";
export { commonPosition, partitionPosition } from "./position-rule.js";
export { parseCount, parseOffset, parseRate, sizePerSecond, tryParseSize } from "./quantity.js";
export { exactInteger, parseJson } from "./read-json.js";
export {
  base64Of,
  type DecodedRecord,
  decodeRecordLine,
  decodeRecordObject,
  encodeRecordLine,
  type JsonBytes,
  jsonBytes,
  jsonRecord,
  parseRecordLine,
  type StoredRecord,
} from "./record-json.js";
export { replacedTopicText, warnOfReplacedTopic } from "./replaced-topic.js";
export {
  momentAssumption,
  parseMoment,
  parseOffsetOrPosition,
  parseStartPosition,
  type StartPosition,
} from "./start-position.js";
export { isZoneAbbreviation, zoneDoubt } from "./time-zone.js";
export {
  isThenable,
  SLOW_CALLBACK_WARNING_MS,
  slowCallback,
  synchronous,
  watchCallback,
} from "./user-callbacks.js";
export { hidesContent, JsonLoss, losslessJson, stringifyJson } from "./write-json.js";
