// Huffman: the code in which clients shorten texts of header fields (RFC 7541, appendix B). It is canonical: how long each symbol's code is says all.

import { ConnectionFault, codes } from './frames.js'

// How many bits each byte has, from 0 on: a letter for each, `a` for 5.
const lengths =
  'isxxxxxxxtzxxzxxxxxxxxzxxxxxxxxxbffhibdgffdgdbbbaaabbbbbbbcdkbhfibccccccccccccccccccccccdcdioijbkabababbbaccbbbabcbaabccccckgjix' +
  'prpprrrsrssssststtrstssssqrsrsstrqprrssqsrrtqrssqqrqsrssprrrsrrsvvporsruvvvwwvtuoqvwwvwtqqvvxwwwptpqrqqsrruuttvsvwvvwwwwwxwwwwwv'
const shortest = 5
const longest = 30
const symbols = 256
const peekedBits = 8

// For each length: the first code, how many there are, and where their symbols begin.
const first = new Int32Array(longest + 1)
const counts = new Int32Array(longest + 1)
const begins = new Int32Array(longest + 1)
const ordered = new Uint8Array(symbols)
/** By the next eight bits: a symbol and the length of its code, if it is no longer than that; otherwise 0. */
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

/** The bytes that were meant; they are good until the next call. */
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
      break // What fills the last byte.
    else at = long(bytes, at, end, length++)
  }
  return scratch.subarray(0, length)
}

/** A symbol that is rare in header fields, bit by bit; answers where the next one begins. */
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
