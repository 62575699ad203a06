// Decides which write the view shows by itself, and which others it offers. `writes` always has the newest first.

import { isByUser, likenessOf, type Write } from './writes.js'

/** A pause of this length separates two bursts of writes. */
const burstPauseUs = 5_000_000
/** Only this many writes are checked for recorded messages. */
const checksMax = 8
const choicesMax = 30
/** Without this limit, a large rollout would fill the list with writes that are alike. */
const alikeChoicesMax = 4
const userChoicesMax = 10

export interface WriteFacts {
  countWatchers(write: Write): number
  /** Whether the record has a message that carries the write. */
  isTraced(write: Write): boolean
}

/**
 * Chooses a write from the latest burst: the user's last, or else one of those with the most watchers. The messages of
 * the newest writes may not have been recorded yet, so it prefers one that can be traced.
 */
export function chooseWrite(writes: Iterable<Write>, facts: WriteFacts): Write | undefined {
  const burst: Write[] = []
  let newest: Write | undefined
  for (const write of writes) {
    newest ??= write
    if ((burst.at(-1)?.atUs ?? write.atUs) - write.atUs > burstPauseUs) break
    if (isByUser(write)) return write
    if (facts.countWatchers(write) > 0) burst.push(write)
  }
  const ranked = burst.sort((a, b) => facts.countWatchers(b) - facts.countWatchers(a))
  // The steps grow, because writes that follow each other are usually missing together.
  const checked = Array.from({ length: checksMax }, (_, step) => ranked[3 ** step - 1] ?? []).flat()
  return checked.find(facts.isTraced) ?? ranked[0] ?? newest
}

/**
 * Returns the first of the versions that a receiver lacks, if it lacks the last. That choice stays the same while
 * further versions come. `versions` has the oldest first.
 */
export function findFirstMissed<T>(versions: readonly T[], isMissed: (version: T) => boolean): T | undefined {
  let low = 0
  let high = versions.length - 1
  if (high < 0 || !isMissed(versions[high] as T)) return undefined
  while (low < high) {
    const middle = Math.floor((low + high) / 2)
    if (isMissed(versions[middle] as T)) high = middle
    else low = middle + 1
  }
  return versions[high]
}

/** Returns the latest writes of each sort, and those of users even if they are older. */
export function offeredWrites(writes: Iterable<Write>): Write[] {
  const offered: Write[] = []
  const counts = new Map<string, number>()
  for (const write of writes) {
    const isUsers = isByUser(write)
    const sort = isUsers ? 'user' : likenessOf(write)
    const count = counts.get(sort) ?? 0
    const hasRoom = isUsers ? count < userChoicesMax : count < alikeChoicesMax && offered.length < choicesMax
    if (!hasRoom) continue
    counts.set(sort, count + 1)
    offered.push(write)
  }
  return offered
}
