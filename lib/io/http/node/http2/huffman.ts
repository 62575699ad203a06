// Decodes the Huffman code that HPACK uses for header strings (RFC 7541, appendix B). The code is canonical, so the
// code lengths alone define it.

import { ConnectionFault, codes } from './frames.js'

// The code length in bits for each byte value from 0, written as one letter each: `a` is 5, `b` is 6, and so on.
const lengths =
  'isxxxxxxxtzxxzxxxxxxxxzxxxxxxxxxbffhibdgffdgdbbbaaabbbbbbbcdkbhfibccccccccccccccccccccccdcdioijbkabababbbaccbbbabcbaabccccckgjix' +
  'prpprrrsrssssststtrstssssqrsrsstrqprrssqsrrtqrssqqrqsrssprrrsrrsvvporsruvvvwwvtuoqvwwvwtqqvvxwwwptpqrqqsrruuttvsvwvvwwwwwxwwwwwv'
const shortest = 5
const longest = 30
const symbols = 256
const peekedBits = 8

// These tables are indexed by code length. They hold the first code, the number of codes, and the offset of their symbols in `ordered`.
const first = new Int32Array(longest + 1)
const counts = new Int32Array(longest + 1)
const begins = new Int32Array(longest + 1)
const ordered = new Uint8Array(symbols)
/** Maps the next eight bits to a symbol and its code length, or to 0 if the code is longer than eight bits. */
const short = new Uint16Array(1 << peekedBits)

for (let length = shortest, code = 0, at = 0; length <= longest; length++, code <<= 1) {
  first[length] = code
  begins[length] = at
  for (let symbol = 0; symbol < symbols; symbol++) {
    if (lengths.charCodeAt(symbol) - 97 + shortest !== length) continue
    const free = peekedBits - length
    if (free >= 0) short.fill((symbol << 4) | length, code << free, (code + 1) << free)
    ordered[at++] = symbol
    code++
  }
  counts[length] = at - (begins[length] as number)
}

let scratch = Buffer.allocUnsafe(4096)

const fault = (): ConnectionFault => new ConnectionFault(codes.compression, 'a header field is no Huffman code')

/** Returns the decoded bytes, which are only valid until the next call. */
export function unpacked(bytes: Uint8Array, from: number, to: number): Buffer {
  const longestText = Math.ceil(((to - from) * 8) / shortest)
  if (scratch.length < longestText) scratch = Buffer.allocUnsafe(longestText)
  const end = to * 8
  let length = 0
  for (let at = from * 8; at < end; ) {
    const index = at >> 3
    const next = index + 1 < to ? (bytes[index + 1] as number) : 0xff
    const peeked = ((((bytes[index] as number) << 8) | next) >> (8 - (at & 7))) & 0xff
    const known = short[peeked] as number
    if (known !== 0) {
      at += known & 15
      if (at > end) throw fault()
      scratch[length++] = known >> 4
    } else if (end - at < peekedBits && peeked === 0xff)
      break // The rest of the last byte is padding.
    else at = long(bytes, at, end, length++)
  }
  return scratch.subarray(0, length)
}

/** Decodes a long code bit by bit, and returns the position of the next code. Long codes are rare in headers. */
function long(bytes: Uint8Array, from: number, end: number, place: number): number {
  let code = 0
  for (let at = from, length = 1; at < end && length <= longest; length++) {
    code = (code << 1) | (((bytes[at >> 3] as number) >> (7 - (at & 7))) & 1)
    at++
    const nth = code - (first[length] as number)
    if (length < shortest || nth >= (counts[length] as number)) continue
    scratch[place] = ordered[(begins[length] as number) + nth] as number
    return at
  }
  throw fault()
}
