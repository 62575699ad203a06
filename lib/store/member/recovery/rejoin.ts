// Brings back a member that has lost its data.
//
// A member whose log is damaged, truncated or missing may have forgotten its votes and the entries that it
// acknowledged. So it takes no part in Raft, and asks the leader to demote it to a learner. A majority of the voters
// must commit the demotion without this member. It then starts from the leader's snapshot of that entry or a later one,
// in the leader's term and with its vote given to that leader. The leader promotes it again once it has nearly the
// whole log.
//
// This is safe because the majority that commits the demotion shares another member with every majority that counted a
// forgotten vote or acknowledgement. A candidate that got such a vote requested it before the demotion was proposed,
// and a member that has the demotion's entry rejects a candidate that lacks it. Forgotten acknowledgements only cover
// earlier entries, so one that arrives late changes nothing. See docs/reference/store.md.
//
// The damaged log is only deleted after the new one is durable in a later segment. After a crash in between, recovery
// finds the damage again.

import { disk } from '../../../io/disk/index.js'
import { ask, type Flow, sleep } from '../../../runtime/actor/index.js'
import { emptyTail, type WalIdentity, WalWriter } from '../../wal/index.js'
import { diskTimeoutMs, type MemberConfig, walOptionsOf } from '../config.js'
import type { MemberContext, MemberRef } from '../context.js'
import { DiskReserve } from '../disk/disk-reserve.js'
import { removedReason } from '../membership/removal.js'
import { type DownloadedSnapshot, type DownloadFailure, downloadSnapshot } from '../snapshots/download.js'
import { createRecoveredState, type RecoveredState } from './recovered-state.js'

const requestTimeoutMs = 3_000
const downloadAttemptsMax = 300 // This gives the leader a minute to write its snapshot.
const retryMs = 200
const fullDiskRetryMs = 1_000
const contactTimeoutMs = 3_000 // How long a member that knows no peers waits for one to make contact.
const logEveryRounds = 50

/**
 * Returns the new state, or the reason why the member cannot start. `contacts` holds the peers that have sent a message
 * to this incarnation, and `loss` describes what happened to its files.
 */
export function* rejoin(
  ctx: MemberContext,
  config: MemberConfig,
  identity: WalIdentity,
  contacts: ReadonlySet<string>,
  loss: string
): Flow<RecoveredState | string> {
  ctx.show({ role: 'rejoining', term: 0, leader: '', problem: loss })
  const others = [...new Set([...config.members, ...(config.knownMembers ?? [])])].filter(member => member !== ctx.self)
  if (others.length === 0) {
    for (let waitedMs = 0; contacts.size === 0 && waitedMs < contactTimeoutMs; waitedMs += retryMs)
      yield* sleep('monotonic', retryMs)
    if (contacts.size === 0) return `${loss}, and there is no other member to rejoin from: restore a backup`
  }
  const reserve = new DiskReserve(config.roomBytes)
  yield* reserve.waitForSpace(ctx) // Without space, the member would start a new log again and again.
  const state = yield* fetchFromLeader(ctx, others, contacts, config.clusterId)
  if (typeof state === 'string') return state
  const { header, mvcc, fileName } = state
  const { index, term } = header
  const rotated = yield* ask(ctx.port(disk), diskTimeoutMs, 'rotate')
  if (!rotated.ok) return `no new log can be begun: ${rotated.error.detail}`
  const { sequence } = rotated.value
  // The snapshot may end with an entry of a later term. This member has not voted in that term.
  const hardState =
    term > state.leaderTerm
      ? { term, vote: null, commit: index }
      : { term: state.leaderTerm, vote: state.leader, commit: index }
  const snapshot = { index, term, fileName }
  const wal = new WalWriter(walOptionsOf(config, identity), { ...emptyTail, sequence })
  const { bytes } = wal.encode({ snapshot, hardState })
  reserve.spend(bytes.length)
  ctx.save(bytes, sequence)
  const released = yield* ask(ctx.port(disk), diskTimeoutMs, 'release', { before: sequence })
  if (!released.ok) return `the damaged log cannot be removed: ${released.error.detail}`
  ctx.log('rejoined', { index, term: hardState.term, revision: mvcc.revision })
  ctx.record({ type: 'component', component: ctx.self, event: 'rejoined' })
  return createRecoveredState(ctx, config, {
    recovered: { hardState, entries: [], snapshot: { index, term, membership: header.membership } },
    mvcc,
    wal,
    segments: [{ sequence, firstIndex: index + 1 }],
    reserve
  })
}

/** Downloads the leader's snapshot, and retries while the leader is still writing it. */
function* downloadWhenWritten(
  ctx: MemberContext,
  leader: MemberRef,
  index: number,
  clusterId: string
): Flow<DownloadedSnapshot | DownloadFailure> {
  for (let attempt = 1; ; attempt++) {
    const received = yield* downloadSnapshot(ctx, leader, index, clusterId)
    if (!('failure' in received) || !received.isMissing || attempt >= downloadAttemptsMax) return received
    yield* sleep('monotonic', retryMs)
  }
}

interface LeaderSnapshot extends DownloadedSnapshot {
  readonly leader: string
  readonly leaderTerm: number
}

/** Asks all known peers in turn until the leader provides its snapshot. Returns a reason if this member was removed. */
function* fetchFromLeader(
  ctx: MemberContext,
  founders: readonly string[],
  contacts: ReadonlySet<string>,
  clusterId: string
): Flow<LeaderSnapshot | string> {
  for (let round = 1; ; round++) {
    let lastError = ''
    const peers = new Set([...contacts, ...founders])
    for (const leader of peers) {
      const peer = leader as MemberRef
      const reply = yield* ask(peer, requestTimeoutMs, 'rejoin')
      if (reply.ok) {
        if ('askInstead' in reply.value) {
          peers.add(reply.value.askInstead)
          continue
        }
        const received = yield* downloadWhenWritten(ctx, peer, reply.value.index, clusterId)
        if (!('failure' in received)) return { ...received, leader, leaderTerm: reply.value.leaderTerm }
        ctx.log('state not received', { from: peer, ...received })
        if (received.failure === 'damaged') ctx.tell(peer, 'snapshotDamaged', { index: received.index })
        if (received.failure === 'not written') yield* sleep('monotonic', fullDiskRetryMs)
      } else if (reply.error.code === 'member not found') return removedReason
      else lastError = `${peer}: ${reply.error.detail}`
    }
    if (round % logEveryRounds === 1)
      ctx.log('waits to rejoin', { rounds: round, last: lastError, needs: 'a majority of the voters beside this one' })
    yield* sleep('monotonic', retryMs)
  }
}
