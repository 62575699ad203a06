// IdMapping: which users and groups there are in a user namespace. See user_namespaces(7) and subuid(5).

import * as fs from 'node:fs'

export interface IdMapping {
  /**
   * `root`: every id is the same id of the host, so root here owns the host's files. `subordinate`: root is the user, the others are
   * that user's of /etc/subuid. `single`: there is nobody else, so `chown`, `setuid` and `setgroups` fail.
   */
  readonly kind: 'root' | 'subordinate' | 'single'
  /** The ids from 0 to one below these exist. */
  readonly uids: number
  readonly gids: number
}

export interface IdRange {
  readonly first: number
  readonly count: number
}

/** Returns this process's ID mapping. An ordinary user outside any namespace gets `single`. */
export function idMapping(): IdMapping {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return { kind: 'single', uids: 1, gids: 1 }
  const [users, groups] = [rowsOf('uid_map'), rowsOf('gid_map')]
  const [uids, gids] = [countOf(users), countOf(groups)]
  const isRoot = users.some(({ inside, outside }) => inside === 0 && outside === 0)
  return { kind: uids === 1 ? 'single' : isRoot ? 'root' : 'subordinate', uids, gids }
}

/** The map of a new namespace in which each id of this one is itself. */
export const identityMap = (file: 'uid_map' | 'gid_map'): string =>
  rowsOf(file)
    .map(({ inside, count }) => `${inside} ${inside} ${count}\n`)
    .join('')

/** The first range of that user, who is named there by name or by number, in the text of /etc/subuid or /etc/subgid. */
export function subordinateRange(text: string, owners: readonly string[]): IdRange | undefined {
  for (const line of text.split('\n')) {
    const [, owner = '', first, count] = /^([^:#]+):(\d+):([1-9]\d*)$/.exec(line.trim()) ?? []
    if (owners.includes(owner)) return { first: Number(first), count: Number(count) }
  }
  return undefined
}

function rowsOf(file: string) {
  const rows = [...fs.readFileSync(`/proc/self/${file}`, 'latin1').matchAll(/(\d+) +(\d+) +(\d+)/g)]
  return rows.map(row => ({ inside: Number(row[1]), outside: Number(row[2]), count: Number(row[3]) })).sort((a, b) => a.inside - b.inside)
}

const countOf = (rows: ReturnType<typeof rowsOf>): number =>
  rows.reduce((end, { inside, count }) => (inside === end ? end + count : end), 0)
