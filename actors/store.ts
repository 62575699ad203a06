// The store actor is one member of the replicated store. Its protocol is in lib/store/member/protocol.ts.
//
// Handlers queue writes and reads. After each batch of messages, `settled` runs the Raft loop (member/raft-loop.ts),
// so the batch needs one log entry for all its writes, one heartbeat round for all its reads, and one disk sync.

import { cryptoPort } from '../lib/io/crypto/index.js'
import { disk } from '../lib/io/disk/index.js'
import { StoreWork } from '../lib/kubernetes/costs/index.js'
import { type Actor, type CpuOptions, type Flow, reject } from '../lib/runtime/actor/index.js'
import {
  createMember,
  describeRaft,
  guardHandlers,
  hashLogEntries,
  leaveCluster,
  logIn,
  type Member,
  type MemberConfig,
  type MemberContext,
  type MemberTimer,
  notLeader,
  PeerMonitor,
  recovering,
  recoverMember,
  removedReason,
  type StoreMemberProtocol,
  schedulePeriodic
} from '../lib/store/member/index.js'
import type { CommittedPosition } from '../lib/store/raft/index.js'

export interface StoreArgs extends MemberConfig {
  /** Without this, work has no price. */
  readonly cpu?: CpuOptions | undefined
}

interface StoreState {
  readonly config: MemberConfig
  readonly peers: PeerMonitor
  readonly work: StoreWork | undefined
  /** The member's components. This is undefined during recovery, and after the member was removed. */
  member: Member | undefined
  /** Whether recovery found the log or the snapshot damaged, so that the member had to rejoin. */
  hasLostData: boolean
  /** An advance does not bring a compaction forward, because clients outside the cluster read the history. */
  compactAtRealMs: number
}

export const store: Actor<StoreMemberProtocol, StoreArgs, StoreState, MemberTimer> = {
  name: 'store',
  ports: [disk, cryptoPort],
  mailboxMax: 100_000,
  backgroundTimers: ['wake', 'commitNotifications', 'compact', 'corruption', 'progress'] satisfies MemberTimer[],

  init(ctx, config) {
    const state: StoreState = {
      config,
      peers: new PeerMonitor(),
      work: config.cpu && new StoreWork(ctx, config.cpu),
      member: undefined,
      hasLostData: false,
      compactAtRealMs: 0
    }
    ctx.show({ role: 'recovering', term: 0, leader: '' })
    ctx.run(start(ctx, state))
    return state
  },

  on: guardHandlers<StoreState>(state => state.member?.access, {
    // Keys and watches
    range: (ctx, { member, work }, query) =>
      work?.delay(ctx, 'range', query) ?? member?.keyValues.range(ctx, query) ?? recovering(),
    revision: (ctx, { member, work }, request) =>
      work?.delay(ctx, 'revision', request, request?.sparedReadsMs) ?? member?.keyValues.revision(ctx) ?? recovering(),
    txn: (ctx, { member, work }, request) =>
      work?.delay(ctx, 'txn', request, request.sparedReadsMs) ?? member?.keyValues.txn(ctx, request) ?? recovering(),
    compact: (ctx, { member }, request) => member?.keyValues.compact(ctx, request) ?? recovering(),
    propose: (ctx, { member }, proposal) => member?.writes.submitForwarded(ctx, proposal) ?? notLeader(),
    watch: (ctx, { member }, request) => member?.watches.open(ctx, request) ?? recovering(),
    requestProgress: (_ctx, { member }, { group }) => member?.watches.requestProgress(group) ?? recovering(),

    // Leases
    grantLease: (ctx, { member }, request) => member?.leases.grant(ctx, request) ?? recovering(),
    revokeLease: (ctx, { member }, request) => member?.leases.revoke(ctx, request) ?? recovering(),
    keepAliveLease: (ctx, { member }, request) => member?.leases.renew(ctx, request) ?? recovering(),
    renewLease: (ctx, { member }, request) => member?.leases.renewAsLeader(ctx, request) ?? notLeader(),
    lease: (ctx, { member }, query) => member?.leases.describe(ctx, query) ?? recovering(),
    describeLease: (ctx, { member }, query) => member?.leases.describeAsLeader(ctx, query) ?? notLeader(),
    leases: (ctx, { member }, request) => member?.leases.list(ctx, request?.caller) ?? recovering(),

    // Users and roles
    auth: (ctx, { member }, request) => member?.auth.handle(ctx, request) ?? recovering(),
    changeAuth: (ctx, { member }, request) => member?.auth.change(ctx, request) ?? recovering(),
    admit: (ctx, { member }, request) => member?.auth.admit(ctx, request) ?? recovering(),
    authenticate: (ctx, state, credentials) => logIn(ctx, () => state.member?.stateMachine, credentials),

    // Replication and elections
    raft(ctx, { member, peers }, { messages }) {
      peers.monitorIfRestarted(ctx, ctx.from)
      if (member === undefined) return peers.addContact(ctx.from)
      if (member.removal.isRemoved(ctx.from)) return member.removal.notify(ctx, ctx.from)
      member.ticker.catchUp(ctx)
      for (const message of messages) {
        member.elections.history.observeMessage(ctx, message)
        if (message.type === 'snapshot') ctx.run(member.snapshotReceiver.receive(ctx, message))
        else member.inbox.deliver(message)
      }
    },
    // The playground sends this to force an election. The real election timeout runs on the `wake` timer.
    timeOut: (ctx, { member }) => member?.elections.campaign(ctx),
    currentTerm(_ctx, { member, hasLostData }) {
      if (member !== undefined) return { term: member.raft.term, lastIndex: member.raft.lastIndex }
      return hasLostData ? { term: null } : recovering()
    },
    transferLeadership: (ctx, { member }, { to, operation }) =>
      member?.elections.transferLeadership(ctx, to, operation) ?? recovering(),
    sigterm: (ctx, { member }) => void ctx.run(shutDown(ctx, member)),

    // Snapshots
    snapshotPart: (ctx, { member }, request) => member?.snapshotSender.sendChunk(ctx, request) ?? recovering(),
    freshSnapshot: (ctx, { member }) => member?.snapshotSender.prepareFresh(ctx) ?? recovering(),
    snapshotFailed: (ctx, { member }) => member?.raft.snapshotFailed(ctx.from),
    snapshotDamaged: (ctx, { member }, { index }) => member?.snapshotter.replaceDamaged(ctx, index),

    // Membership
    members: (ctx, { member }) =>
      member?.membership.handle(ctx, { request: 'members', body: undefined }) ?? recovering(),
    addMember: (ctx, { member }, body) =>
      member?.membership.handle(ctx, { request: 'addMember', body }) ?? recovering(),
    removeMember: (ctx, { member }, body) =>
      member?.membership.handle(ctx, { request: 'removeMember', body }) ?? recovering(),
    promoteMember: (ctx, { member }, body) =>
      member?.membership.handle(ctx, { request: 'promoteMember', body }) ?? recovering(),
    replaceMembers: (ctx, { member }, body) =>
      member?.membership.handle(ctx, { request: 'replaceMembers', body }) ?? recovering(),
    decideMembers: (ctx, { member }, request) => member?.membership.handleAsLeader(ctx, request) ?? notLeader(),
    rejoin: (ctx, { member }) => member?.membership.readmit(ctx, ctx.from) ?? reject('no leader', 'it recovers'),
    decided: (_ctx, { member }, entry) => member?.raft.learnCommitted(entry),
    removed(ctx, state, { decided }) {
      if (state.member === undefined) return state.peers.addContact(ctx.from)
      ctx.log('removed', { toldBy: ctx.from })
      leave(ctx, state, decided)
    },

    // Disk space
    hasRoom: (_ctx, { member }) => (member === undefined ? recovering() : !member.reserve.isDiskFull),
    checkRoom: (_ctx, { member }) => member?.reserve.requestRefill(),
    roomFound: (ctx, { member }, { isFull }) => member?.fullDisks.recordReport(ctx, ctx.from, isFull),

    // Maintenance
    cpuUsed: (ctx, { work }, { cores }) => work?.cpu.handleReport(ctx.from, cores),
    alarms: (ctx, { member }, request) => member?.alarms.handle(ctx, request) ?? recovering(),
    listAlarms: (ctx, { member }, filter) => member?.alarms.listAsLeader(ctx, filter) ?? notLeader(),
    hash: (_ctx, { member }, { revision }) => member?.corruptionChecker.hash(revision) ?? recovering(),
    status: (ctx, { member }) => member?.status.current(ctx) ?? recovering(),
    standing: (ctx, { member }) => member?.status.watchLeadership(ctx) ?? recovering(),
    log: (_ctx, { member }, { index }) => (member === undefined ? recovering() : hashLogEntries(member.raft, index))
  }),

  settled(ctx, state) {
    const { member } = state
    if (member === undefined) return
    member.compactor.compactExcess(ctx.clusterMs)
    member.ticker.catchUp(ctx)
    member.raftLoop.run(ctx)

    // The loop may have applied entries, or ended this member's leadership.
    member.snapshotReceiver.discardReceived()
    member.lessor.demoteIfDeposed()
    member.configChanges.failIfDeposed(ctx)
    member.elections.settleTransfer(ctx)
    member.status.publishChanges(ctx)
    member.elections.history.observe(ctx)
    const hasMoreEvents = !member.backend.isCommitting && member.watches.sendEvents(ctx)
    const hasMoreToShrink = member.stateMachine.shrink()
    // Serving a read can queue a command, as the renewal of a lease does.
    const hasMoreCommands = member.proposals.hasQueued && !member.diskMonitor.isRefilling
    if (hasMoreEvents || hasMoreToShrink || hasMoreCommands) ctx.timer('continueBatch', 'monotonic', 0)

    member.status.publishIndexes(ctx)
    member.diskMonitor.refillIfDue(ctx)
    member.snapshotter.takeIfDue(ctx)
    member.placement.reconcile(ctx)
    const leaseDueMs = member.lessor.nextDueMs + (ctx.nowMs - ctx.realMs)
    member.ticker.scheduleWake(ctx, member.removal.nextReminderMs(ctx) ?? leaseDueMs)
    if (!member.removal.isRemoved(ctx.self)) return
    ctx.log('removed', { index: member.stateMachine.appliedIndex })
    leave(ctx, state)
  },

  timers: {
    wake(ctx, { member }) {
      if (member === undefined) return
      if (member.reserve.isExhausted) member.ticker.skip(ctx)
      else member.ticker.tick(ctx)
      member.removal.pingIfLeaderless(ctx)
      member.removal.remindNext(ctx)
      member.lessor.expireAndCheckpoint(ctx)
      member.placement.retry(ctx)
    },
    continueBatch: () => undefined, // The runtime calls `settled` after this turn.
    commitNotifications: (ctx, { member }) => member?.outbox.sendDueNotifications(ctx),
    resumeWatches: (ctx, { member }) => member?.watches.resumeThrottled(ctx),
    compact(ctx, state) {
      const earlyMs = state.compactAtRealMs - ctx.realMs
      if (earlyMs >= 1) return ctx.timer('compact', 'monotonic', earlyMs)
      scheduleCompaction(ctx, state)
      state.member?.compactor.compactOld()
    },
    corruption(ctx, { config, member }) {
      schedulePeriodic(ctx, config, 'corruption')
      if (member !== undefined) ctx.run(member.corruptionChecker.check(ctx))
    },
    progress(ctx, { config, member }) {
      schedulePeriodic(ctx, config, 'progress')
      member?.watches.queueProgressForIdle()
    }
  },

  down(ctx, { member, peers }, peer) {
    peers.markDead(peer)
    member?.ticker.catchUp(ctx)
    member?.raft.peerDown(peer)
  },

  sink(_ctx, { member }, sink, event) {
    if (member !== undefined && !member.status.handleSinkEvent(sink, event)) member.watches.handleSinkEvent(sink, event)
  },

  details: ({ member }) =>
    member === undefined ? { facts: { role: 'recovering' } } : describeRaft(member.raft, member.ticker)
}

/** Recovers the member's state from its disk or from the leader, and then starts to serve requests. */
function* start(ctx: MemberContext, state: StoreState): Flow<void> {
  const { config, peers } = state
  const recovered = yield* recoverMember(ctx, config, peers.contacts, () => {
    state.hasLostData = true
  })
  if (typeof recovered === 'string') {
    ctx.log('cannot begin', { reason: recovered })
    if (recovered !== removedReason) return ctx.stop(recovered)
    ctx.log('removed', { toldBy: 'its past, or the others' })
    return leave(ctx, state)
  }
  const member = createMember(config, recovered, peers, ctx, state.work)
  const { raft, stateMachine, firstElection } = member
  state.member = member
  peers.monitorAll(ctx, raft.membership)
  scheduleCompaction(ctx, state)
  for (const timer of ['progress', 'corruption'] as const) schedulePeriodic(ctx, config, timer)
  ctx.log('recovered', { term: raft.term, index: stateMachine.appliedIndex, revision: stateMachine.mvcc.revision })
  yield* firstElection.hasten(ctx)
}

function scheduleCompaction(ctx: MemberContext, state: StoreState): void {
  state.compactAtRealMs = ctx.realMs + schedulePeriodic(ctx, state.config, 'compact')
}

function* shutDown(ctx: MemberContext, member: Member | undefined): Flow<void> {
  if (member !== undefined) yield* member.elections.handOver(ctx)
  ctx.stop('it was stopped')
}

/** Shuts down a member that was removed. `committed` is the entry that came with a peer's `removed` message. */
function leave(ctx: MemberContext, state: StoreState, committed?: CommittedPosition): void {
  const removal = state.member?.removal
  state.member = undefined
  ctx.show({ role: 'removed', term: 0, leader: '' })
  ctx.run(leaveCluster(ctx, state.config, removal, committed))
}
