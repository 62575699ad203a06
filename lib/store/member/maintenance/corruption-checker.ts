// Detects a member whose state differs from the others' because of bad memory, a bad disk or a bug. As in etcd's
// corruption check, the leader periodically compares the hashes of all members at one revision. It raises the CORRUPT
// alarm if they differ, after which the store rejects all changes.
//
// Members that are behind, unreachable or compacted at another revision are skipped. The hash does not cover leases,
// alarms, users or roles.

import { ask, type Flow, reject, sleep } from '../../../runtime/actor/index.js'
import { hashIncrementally, type Mvcc, type StoreHash } from '../../mvcc/index.js'
import { membersOf } from '../../raft/index.js'
import type { Proposals } from '../consensus/proposals.js'
import type { RaftView } from '../consensus/read-only-raft-interface.js'
import type { MemberContext, MemberRef, ResultFor } from '../context.js'
import type { StateMachineView } from '../state-machine.js'

interface Dependencies {
  readonly raft: RaftView
  readonly stateMachine: StateMachineView
  readonly proposals: Pick<Proposals, 'enqueueInternal'>
}

const hashTimeoutMs = 60_000
/** Hashing this many chunks takes about 10 ms. */
const chunksPerTurn = 4

export class CorruptionChecker {
  readonly #deps: Dependencies

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  hash(revision: number): ResultFor<'hash'> {
    const { mvcc } = this.#deps.stateMachine
    if (revision > mvcc.revision)
      return reject('future revision', 'etcdserver: mvcc: required revision is a future revision')
    if (revision > 0 && revision < mvcc.compactRevision)
      return reject('compacted', 'etcdserver: mvcc: required revision has been compacted')
    return hashInChunks(mvcc, revision)
  }

  /** Compares the hashes of all members once, if this member is the leader. */
  *check(ctx: MemberContext): Flow<void> {
    const { raft, stateMachine, proposals } = this.#deps
    if (!raft.isLeader) return
    const { term, membership } = raft
    const { revision } = stateMachine.mvcc
    const localHash = yield* hashInChunks(stateMachine.mvcc, revision)
    const members = membersOf(membership)
    const hashes = new Map<string, number>([[ctx.self, localHash.hash]])
    for (const member of members) {
      if (member === ctx.self) continue
      const reply = yield* ask(member as MemberRef, hashTimeoutMs, 'hash', { revision })
      if (reply.ok && reply.value.compactRevision === localHash.compactRevision) hashes.set(member, reply.value.hash)
    }
    if (!raft.isLeader || raft.term !== term) return
    for (const member of findCorruptMembers(hashes, members.length)) {
      ctx.log('corrupt member', { member, revision, compactRevision: localHash.compactRevision })
      if (stateMachine.mvcc.alarms.list(member, 'corrupt').length === 0)
        proposals.enqueueInternal({ type: 'alarm', action: 'activate', member, alarm: 'corrupt' })
    }
  }
}

/** Spreads a large hash over several turns, because a leader that is silent for tenths of a second is deposed. */
function* hashInChunks(mvcc: Mvcc, revision: number): Flow<StoreHash> {
  const chunks = hashIncrementally(mvcc, revision)
  for (let count = 1; ; count++) {
    const chunk = chunks.next()
    if (chunk.done === true) return chunk.value
    if (count % chunksPerTurn === 0) yield* sleep('monotonic', 0)
  }
}

/**
 * Returns the members whose hash differs from that of a majority. If the hashes differ and none has a majority, it
 * returns one empty name, which stands for an unknown member.
 */
export function findCorruptMembers(hashes: ReadonlyMap<string, number>, members: number): string[] {
  const counts = new Map<number, number>()
  for (const hash of hashes.values()) counts.set(hash, (counts.get(hash) ?? 0) + 1)
  if (counts.size < 2) return []
  const [majorityHash] = counts.entries().find(([, count]) => 2 * count > members) ?? []
  return majorityHash === undefined
    ? ['']
    : [...hashes].filter(([, hash]) => hash !== majorityHash).map(([member]) => member)
}
