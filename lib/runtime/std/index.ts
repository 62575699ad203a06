// General-purpose functions and data structures that JavaScript's standard library lacks. This module imports no other
// kabuki code.

export { assert, unreachable } from './assert.js'
export { decodeBase64Url, encodeBase64Url, tryAtob } from './base64.js'
export { binarySearch } from './binary-search.js'
export { compareBytes, concatBytes, equalBytes, toBinaryString } from './bytes.js'
export {
  decodePackedValue,
  isPacked,
  packThresholdBytes,
  packValue,
  unpackedLength,
  unpackPrefix,
  unpackWithInsertion
} from './compressed-value.js'
export { crc32c } from './crc32c.js'
export { formatCsvRow } from './csv.js'
export { definedFieldsOf } from './defined-fields.js'
export { formatDuration, parseDuration } from './duration.js'
export { escapeHtml, toPrintable, toPrintableLine } from './escape-control-characters.js'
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
  ipScopeOf,
  isInRange,
  isIpv4,
  isSameIp,
  joinHostPort,
  parseCidr,
  parseIp,
  parseIpRange,
  splitHostPort
} from './ip.js'
export { isWithin } from './is-path-within-folder.js'
export { LinkedQueue, type LinkedQueueNode, unlink } from './linked-queue.js'
export { lzCompress, lzDecompress } from './lz77.js'
export { memoizeByObject } from './memoize.js'
export { getOwn, setOwn } from './own-keys.js'
export { formatPem, type PemBlock, readPem } from './pem.js'
export {
  CounterVector,
  counterFamily,
  DurationHistogram,
  exponentialBounds,
  formatFamilies,
  gaugeFamily,
  HistogramVector,
  histogramFamily,
  type MetricFamily,
  type MetricLabels,
  type MetricSample,
  prometheusContentType
} from './prometheus-format.js'
export { forkSeed, integerBelow, pick, type Random, seededRandom, seedFor } from './random.js'
export { allocateReleasable } from './releasable-bytes.js'
export { newSha256, sha256 } from './sha256.js'
export { decodeTextFile, decodeTextStrictly, encodingOf } from './text-file-encoding.js'
export { firstLines, firstNames, formatCount, formatWrappedList, truncateToWidth, wrapText } from './text-layout.js'
export { errorWithCode, noResponseCode, type TimeoutCode, timeoutCodeOf, waitTimeoutCode } from './timeout-errors.js'
export { formatUnlessUnknown, unknownCount } from './unknown-count.js'
export { endOfJsonString, escapeForYaml, percentDecode, percentEncode } from './url-json-yaml-escapes.js'
export { decodeUtf8 } from './utf8.js'
