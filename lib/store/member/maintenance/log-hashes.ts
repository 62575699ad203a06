// Hashes the entries of a member's log, so that a checker can compare logs without transferring them.

import { crc32c } from '../../../runtime/std/index.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { ResponseTo } from '../context.js'

const pageBytesMax = 1 << 20

export function hashLogEntries(raft: RaftView, fromIndex: number): ResponseTo<'log'> {
  const entries = raft.entries(fromIndex, pageBytesMax).map(({ index, term, kind, data }) => ({
    index,
    term,
    hash: crc32c(data, 0, data.length, kind.length)
  }))
  return { term: raft.term, isLeader: raft.isLeader, commit: raft.commit, lastIndex: raft.lastIndex, entries }
}
