// General-purpose functions and data structures that JavaScript's standard library lacks. This module imports no other kabuki code.

export { assert, unreachable } from './assert.js'
export { binaryOfBase64, decodeBase64, decodeBase64Url, encodeBase64, encodeBase64Url } from './base64.js'
export { binaryText, compareBytes, concatBytes, equalBytes, hexOf } from './bytes.js'
export { Chain, type ChainMember, unlink } from './chain.js'
export { compacted, expanded } from './compact.js'
export { crc32c } from './crc32c.js'
export { type Der, derTags, readDer } from './der.js'
export { formatDuration, parseDuration } from './duration.js'
export { Durations, expositionType, type Family, formatFamilies, type Labels, type Sample } from './exposition.js'
export { matchesGlob } from './glob.js'
export { goDurationMs, parseGoDuration } from './go-duration.js'
export { Heap, type HeapMember } from './heap.js'
export {
  familyOf,
  formatIp,
  type Ip,
  type IpFamily,
  type IpRange,
  ipAt,
  isFour,
  isInRange,
  isSame,
  joinHostPort,
  parseCidr,
  parseIp,
  parseIpRange,
  scopeOf,
  splitHostPort
} from './ip.js'
export { counted, firstLines, firstNames, fitted, folded, listed } from './lines.js'
export { addTo, firstPlace } from './lists.js'
export { getOwn, setOwn } from './own-keys.js'
export { isPacked, packed, packedFromBytes, unpacked, unpackedBytes, unpackedHead } from './packed.js'
export { isWithin } from './paths.js'
export { formatPem, type Pem, readPem } from './pem.js'
export { printable, printableLine } from './printable.js'
export { forkSeed, integerBelow, pick, type Random, seededRandom } from './random.js'
export { releasableBytes } from './releasable-bytes.js'
export { encodingOf, savedText, textIn } from './saved-text.js'
export { newSha256, sha256 } from './sha256.js'
export { endOfJsonString, escapeForYaml, percentDecoded, percentEncoded } from './texts.js'
export { utf8Text } from './utf8.js'
