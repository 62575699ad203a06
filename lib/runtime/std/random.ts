// A small seeded random number generator. The same seed gives the same numbers on every machine and Node version.

export type Random = () => number

/**
 * Returns a xoshiro128** generator seeded by splitmix32. Its values are uniform in [0, 1), with 32 bits of resolution.
 */
export function seededRandom(seed: number): Random {
  let s = seed >>> 0
  const split = (): number => {
    s = (s + 0x9e3779b9) | 0
    let t = s ^ (s >>> 16)
    t = Math.imul(t, 0x21f0aaad)
    t ^= t >>> 15
    t = Math.imul(t, 0x735a2d97)
    return (t ^ (t >>> 15)) >>> 0
  }
  let a = split()
  let b = split()
  let c = split()
  let d = split() | 1
  const rotate = (x: number, k: number): number => (x << k) | (x >>> (32 - k))
  return () => {
    const result = Math.imul(rotate(Math.imul(b, 5), 7), 9)
    const t = b << 9
    c ^= a
    d ^= b
    b ^= c
    a ^= d
    c ^= t
    d = rotate(d, 11)
    return (result >>> 0) / 4294967296
  }
}

/** Returns a random integer in [0, limit). */
export const integerBelow = (random: Random, limit: number): number => Math.floor(random() * limit)

/** Returns a 32-bit seed for a separate generator, so that two consumers never share a sequence. */
export const forkSeed = (random: Random): number => Math.floor(random() * 4294967296)

/** Derives a seed from a name (FNV-1a). Unlike with `forkSeed`, it does not depend on which were derived before. */
export function seedFor(seed: number, name: string): number {
  let hash = 0x811c9dc5 ^ seed
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193)
  return hash >>> 0
}

export const pick = <V>(random: Random, choices: readonly V[]): V => choices[integerBelow(random, choices.length)] as V
