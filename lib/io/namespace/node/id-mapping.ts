// Determines which user and group ids exist in a user namespace. See user_namespaces(7) and subuid(5).

import * as fs from 'node:fs'
import { hasLinuxKernel } from '../../../runtime/platform/index.js'

export interface IdMapping {
  /**
   * How ids map to the host:
   * - `root`: each id maps to itself, so root in the namespace owns the host's files.
   * - `subordinate`: root maps to the user, and other ids map to the user's range in /etc/subuid.
   * - `single`: only one id exists, so `chown`, `setuid` and `setgroups` fail.
   */
  readonly kind: 'root' | 'subordinate' | 'single'
  /** The numbers of user and group ids that exist, starting from id 0. */
  readonly uids: number
  readonly gids: number
}

export interface IdRange {
  readonly first: number
  readonly count: number
}

/** Returns this process's ID mapping. An ordinary user outside any namespace gets `single`. */
export function idMapping(): IdMapping {
  if (!hasLinuxKernel || process.getuid?.() !== 0) return { kind: 'single', uids: 1, gids: 1 }
  const [users, groups] = [rowsOf('uid_map'), rowsOf('gid_map')]
  const [uids, gids] = [countOf(users), countOf(groups)]
  const isRoot = users.some(({ inside, outside }) => inside === 0 && outside === 0)
  return { kind: uids === 1 ? 'single' : isRoot ? 'root' : 'subordinate', uids, gids }
}

/** Returns an id map for a child namespace that maps each id of the current namespace to itself. */
export const identityMap = (file: 'uid_map' | 'gid_map'): string =>
  rowsOf(file)
    .map(({ inside, count }) => `${inside} ${inside} ${count}\n`)
    .join('')

/**
 * Finds a user's first range in the text of /etc/subuid or /etc/subgid. `owners` holds the user's name and numeric id,
 * because either may appear there.
 */
export function subordinateRange(text: string, owners: readonly string[]): IdRange | undefined {
  for (const line of text.split('\n')) {
    const [, owner = '', first, count] = /^([^:#]+):(\d+):([1-9]\d*)$/.exec(line.trim()) ?? []
    if (owners.includes(owner)) return { first: Number(first), count: Number(count) }
  }
  return undefined
}

function rowsOf(file: string) {
  const rows = [...fs.readFileSync(`/proc/self/${file}`, 'latin1').matchAll(/(\d+) +(\d+) +(\d+)/g)]
  return rows
    .map(row => ({ inside: Number(row[1]), outside: Number(row[2]), count: Number(row[3]) }))
    .sort((a, b) => a.inside - b.inside)
}

const countOf = (rows: ReturnType<typeof rowsOf>): number =>
  rows.reduce((end, { inside, count }) => (inside === end ? end + count : end), 0)
