// Decodes the Huffman code that HPACK uses for header strings (RFC 7541, appendix B). The code is canonical, so the
// code lengths alone define it.

import { errorCodes, Http2ConnectionError } from './frames.js'

// The code length in bits for each byte value from 0, written as one letter each: `a` is 5, `b` is 6, and so on.
const codeLengths =
  'isxxxxxxxtzxxzxxxxxxxxzxxxxxxxxxbffhibdgffdgdbbbaaabbbbbbbcdkbhfibccccccccccccccccccccccdcdioijbkabababbbaccbbbabcbaabccccckgjix' +
  'prpprrrsrssssststtrstssssqrsrsstrqprrssqsrrtqrssqqrqsrssprrrsrrsvvporsruvvvwwvtuoqvwwvwtqqvvxwwwptpqrqqsrruuttvsvwvvwwwwwxwwwwwv'
const codeBitsMin = 5
const codeBitsMax = 30
const symbolCount = 256
const peekedBits = 8

// These tables are indexed by code length. They hold the first code, the number of codes, and the offset of their
// symbols in `orderedSymbols`.
const firstCodes = new Int32Array(codeBitsMax + 1)
const counts = new Int32Array(codeBitsMax + 1)
const symbolOffsets = new Int32Array(codeBitsMax + 1)
const orderedSymbols = new Uint8Array(symbolCount)
/** Maps the next eight bits to a symbol and its code length, or to 0 if the code is longer than eight bits. */
const shortCodeTable = new Uint16Array(1 << peekedBits)

for (let length = codeBitsMin, code = 0, position = 0; length <= codeBitsMax; length++, code <<= 1) {
  firstCodes[length] = code
  symbolOffsets[length] = position
  for (let symbol = 0; symbol < symbolCount; symbol++) {
    if (codeLengths.charCodeAt(symbol) - 97 + codeBitsMin !== length) continue
    const free = peekedBits - length
    if (free >= 0) shortCodeTable.fill((symbol << 4) | length, code << free, (code + 1) << free)
    orderedSymbols[position++] = symbol
    code++
  }
  counts[length] = position - (symbolOffsets[length] as number)
}

let scratch = Buffer.allocUnsafe(4096)

const decodeError = (): Http2ConnectionError =>
  new Http2ConnectionError(errorCodes.compression, 'a header field is no Huffman code')

/** Returns the decoded bytes, which are only valid until the next call. */
export function decodeHuffman(bytes: Uint8Array, from: number, to: number): Buffer {
  const longestText = Math.ceil(((to - from) * 8) / codeBitsMin)
  if (scratch.length < longestText) scratch = Buffer.allocUnsafe(longestText)
  const end = to * 8
  let length = 0
  for (let position = from * 8; position < end; ) {
    const index = position >> 3
    const next = index + 1 < to ? (bytes[index + 1] as number) : 0xff
    const peeked = ((((bytes[index] as number) << 8) | next) >> (8 - (position & 7))) & 0xff
    const entry = shortCodeTable[peeked] as number
    if (entry !== 0) {
      position += entry & 15
      if (position > end) throw decodeError()
      scratch[length++] = entry >> 4
    } else if (end - position < peekedBits && peeked === 0xff)
      break // The rest of the last byte is padding.
    else position = decodeLongCode(bytes, position, end, length++)
  }
  return scratch.subarray(0, length)
}

/** Decodes a long code bit by bit, and returns the position of the next code. Long codes are rare in headers. */
function decodeLongCode(bytes: Uint8Array, from: number, end: number, outputIndex: number): number {
  let code = 0
  for (let position = from, length = 1; position < end && length <= codeBitsMax; length++) {
    code = (code << 1) | (((bytes[position >> 3] as number) >> (7 - (position & 7))) & 1)
    position++
    const nth = code - (firstCodes[length] as number)
    if (length < codeBitsMin || nth >= (counts[length] as number)) continue
    scratch[outputIndex] = orderedSymbols[(symbolOffsets[length] as number) + nth] as number
    return position
  }
  throw decodeError()
}
