// CRC-32C (Castagnoli): the checksum of the log and of snapshots. Slicing by eight, since it is on the path of every write:
// about 1.5 GB/s, where a byte at a time gives 350 MB/s.

const polynomialReflected = 0x82f63b78
let tables: Int32Array | undefined // Made when first needed: most threads never do.

/** The checksum of `bytes[start, end)`. To checksum in pieces, hand the checksum so far as `sum`. */
export function crc32c(bytes: Uint8Array, start = 0, end: number = bytes.length, sum = 0): number {
  tables ??= buildTables()
  const t = tables
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let crc = ~sum
  let at = start
  for (const last = end - 8; at <= last; at += 8) {
    crc ^= view.getInt32(at, true)
    const high = view.getInt32(at + 4, true)
    crc =
      (t[1792 + (crc & 255)] as number) ^
      (t[1536 + ((crc >>> 8) & 255)] as number) ^
      (t[1280 + ((crc >>> 16) & 255)] as number) ^
      (t[1024 + (crc >>> 24)] as number) ^
      (t[768 + (high & 255)] as number) ^
      (t[512 + ((high >>> 8) & 255)] as number) ^
      (t[256 + ((high >>> 16) & 255)] as number) ^
      (t[high >>> 24] as number)
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ (t[(crc ^ (bytes[at] as number)) & 255] as number)
  return ~crc >>> 0
}

/** Table k, at 256 k, moves a byte k places further through the register. */
function buildTables(): Int32Array {
  const built = new Int32Array(8 * 256)
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ polynomialReflected : crc >>> 1
    built[byte] = crc
  }
  for (let k = 1; k < 8; k++) {
    for (let byte = 0; byte < 256; byte++) {
      const before = built[(k - 1) * 256 + byte] as number
      built[k * 256 + byte] = (before >>> 8) ^ (built[before & 255] as number)
    }
  }
  return built
}
