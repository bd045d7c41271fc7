/**
 * Names that only `@millrace/simulation` uses, so that it behaves as the real runtimes do. They may
 * change in any release.
 * @packageDocumentation
 */
export { aes256GcmOf, type NodeCiphers } from "../codecs/aes-gcm.js";
export type { Aead } from "../compute.js";
export { toError } from "../errors.js";
export { waitingForHeldFiles } from "../files/held-files.js";
export { bodyTooLarge, failureResponse, tooManyStreams } from "../http.js";
export { BLOCK_BYTES, type FileInode, type PowerLossModel } from "../memory/file-inode.js";
export { Prng } from "../memory/prng.js";
export { type DirectoryInode, type Inode, Volume } from "../memory/volume.js";
export { checkKey, checkPrefix, type ObjectStoreErrorCode } from "../object-store.js";
