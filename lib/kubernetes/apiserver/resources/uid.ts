// Generates version 4 UUIDs from the actor's random numbers and the cluster time. The time keeps two incarnations with
// the same seed from generating the same UIDs.

interface EntropySource {
  readonly clusterMs: number
  random(): number
}

export function makeUid(source: EntropySource): string {
  const { clusterMs } = source
  const high = (Math.floor(source.random() * 2 ** 32) ^ Math.floor(clusterMs / 65536)) >>> 0
  const middle = (Math.floor(source.random() * 2 ** 32) ^ ((clusterMs & 0xffff) << 16)) >>> 0
  const low = Math.floor(source.random() * 2 ** 32)
  const last = Math.floor(source.random() * 2 ** 32)
  const a = hex(high)
  const b = hex(middle)
  const c = hex(low)
  const variant = '89ab'[(low >>> 28) & 3] as string
  return `${a}-${b.slice(0, 4)}-4${b.slice(5)}-${variant}${c.slice(1, 4)}-${c.slice(4)}${hex(last)}`
}

const hexByByte = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

const hex = (word: number): string =>
  `${hexByByte[word >>> 24]}${hexByByte[(word >>> 16) & 255]}${hexByByte[(word >>> 8) & 255]}${hexByByte[word & 255]}`
