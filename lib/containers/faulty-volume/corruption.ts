// Decides which files of a volume `corrupt-disk` damages, and how.

import { integerBelow, matchesGlob, pick, type Random } from '../../runtime/std/index.js'
import { podPathsOf, segmentsOf } from './pod-paths.js'
import type { Corruption } from './protocol.js'

const corruptedFilesMax = 10_000
const flippedBitsMax = 1_000_000

/** Either the size to which a file is truncated, or the positions of the bits that flip. */
export type Damage = { readonly size: number } | { readonly bits: readonly number[] }

/** A glob also selects everything below a directory that it matches. A relative one can start at any depth. */
export function isSelected(volumePath: string, { path: glob = '/', mounts }: Corruption): boolean {
  const pattern = segmentsOf(glob)
  return podPathsOf(volumePath, mounts).some(path => {
    const names = segmentsOf(path)
    const matchesAt = (start: number): boolean =>
      matchesGlob(pattern.join('/'), names.slice(start, start + pattern.length).join('/'))
    return glob.startsWith('/') ? matchesAt(0) : names.some((_, start) => matchesAt(start))
  })
}

/** The selected files must not be empty. Without a path, one of them is chosen. */
export function planCorruption<File extends { readonly size: number }>(
  selected: readonly File[],
  { path, bits = 1, truncate = false }: Corruption,
  random: Random
): [File, Damage][] {
  const files = path === undefined && selected.length > 0 ? [pick(random, selected)] : selected
  const filesMax = Math.min(corruptedFilesMax, Math.floor(flippedBitsMax / bits))
  if (files.length > filesMax)
    throw new Error(`${files.length} files match, and the limit is ${filesMax}: use a narrower --path`)
  return files.map(file => [
    file,
    truncate ? { size: integerBelow(random, file.size) } : { bits: chooseBits(file.size, bits, random) }
  ])
}

/** The bits are distinct, because a second flip would repair the first. */
function chooseBits(size: number, count: number, random: Random): number[] {
  const bits = new Set<number>()
  while (bits.size < Math.min(count, 8 * size)) bits.add(8 * integerBelow(random, size) + integerBelow(random, 8))
  return [...bits].sort((a, b) => a - b)
}
