// Store: one member of the replicated store. Handlers only note what is asked; `settled` decides for the whole batch:
// one Raft entry for all its writes, one round for all its reads, one sync.

import { cryptoPort } from '../lib/io/crypto/index.js'
import { disk } from '../lib/io/disk/index.js'
import { type Actor, ask, type Context, type Flow, type Ref, sleep } from '../lib/runtime/actor/index.js'
import {
  alarmHandlers,
  askWhetherItLeads,
  authHandlers,
  type Beside,
  begin,
  Compactor,
  checkCorruption,
  checkpointEveryMsDefault,
  corruptionCheckEveryMsDefault,
  detailsOf,
  endRests,
  guarded,
  hashHandlers,
  isMute,
  isRemoved,
  isRoomDue,
  keyHandlers,
  leaseHandlers,
  leasesDueMs,
  logPart,
  makeRoom,
  memberHandlers,
  newLeasing,
  newQuota,
  notifyProgress,
  Pace,
  type Placer,
  type Placing,
  place,
  placeAgain,
  placeMembers,
  process,
  progressEveryMsDefault,
  proposeHandlers,
  quotaBytesDefault,
  type RecoveryArgs,
  type Replica,
  raftNow,
  receiveSnapshot,
  rejoinHandlers,
  releaseNewborn,
  removedReason,
  roomHandlers,
  type SnapshotLimits,
  type StoreMemberProtocol,
  type StorePlace,
  sayGoodbye,
  sendNews,
  showIndexes,
  sinkChanged,
  snapshotDue,
  snapshotHandlers,
  snapshotLimits,
  standingSinkChanged,
  starting,
  statusHandlers,
  stepWithin,
  supportHandlers,
  takeSnapshot,
  tendLeases,
  tickMsDefault,
  ttlSecondsMinDefault,
  watchHandlers,
  watchPeers
} from '../lib/store/member/index.js'
import { type Decided, foundedBy, type LeaseReads, membersOf } from '../lib/store/raft/index.js'

export type StoreArgs = Omit<RecoveryArgs, 'raft'> & {
  readonly tickMs?: number
  readonly raft?: Partial<RecoveryArgs['raft']>
  readonly snapshots?: Partial<SnapshotLimits>
  readonly txnBytesMax?: number
  /** Every so often the leader forgets what is older than one such period, as upstream's apiserver has etcd do. */
  readonly compactEveryMs?: number
  /** The cluster's supervisor, which starts the stores of added members and stops the stores of removed ones. */
  readonly supervisor?: string
  /** Come and go with each member, on its machine. */
  readonly beside?: readonly Beside[]
  /** Linearizable reads without a round of heartbeats while the leader's lease lasts. All members must agree, and have one clock: lib/store/raft/config.ts. */
  readonly leaseReads?: boolean
  /** Size limit for the values in the history. Above it, the leader compacts all but the newest quarter. */
  readonly historyBytesMax?: number
  /** How often what is left of leases enters the log, so that a new leader does not give all of it again. */
  readonly leaseCheckpointEveryMs?: number
  readonly watchProgressEveryMs?: number
  /** How much the store may hold: see lib/store/member/kv/quota.ts. */
  readonly quotaBytes?: number
  /** How often the leader compares the hashes of all members. */
  readonly corruptionCheckEveryMs?: number
}

interface StoreState {
  readonly args: StoreArgs
  readonly snapshots: SnapshotLimits
  replica: Replica | undefined // Undefined while it recovers.
  isLost: boolean // Its log was damaged: it knows nothing of its past.
  readonly unmonitored: Set<string> // Peers whose death was told: watched again when they speak.
  readonly compactor: Compactor
  isLeaving: boolean
  hintMs: number // When the timer `hint` fires; Infinity: it is not set.
  readonly placing: Placing
  readonly placer: Placer | undefined
  readonly heard: Set<string> // Who spoke to this member while it recovers.
}

type StoreTimer = 'wake' | 'again' | 'news' | 'compact' | 'hint' | 'progress' | 'rested' | 'corruption'
type StoreContext = Context<StoreMemberProtocol, StoreTimer>

/** Raft's own defaults are for ticks of 10 ms. Followers wait for two heartbeats: rarer ones would cost less, and make a busy machine elect. */
const raftTicks = {
  heartbeatTicks: 4,
  electionTicks: 9,
  electionJitterTicks: 4,
  retryTicks: 2,
  hintJitterTicksMax: 1,
  snapshotTicksMax: 200,
  tailBytesMax: 8 << 20
}
/** A dead leader is replaced sooner than ticks would have it; by chance, so that two followers seldom ask at once. */
const hintJitterMsMax = 40
const heardMax = 100
const firstElectionMs = 300
const firstElectionRetryMs = 5

export const store: Actor<StoreMemberProtocol, StoreArgs, StoreState, StoreTimer> = {
  name: 'store',
  ports: [disk, cryptoPort],
  mailboxMax: 100_000,
  init(ctx, args) {
    const state: StoreState = {
      args,
      snapshots: { ...snapshotLimits, ...args.snapshots },
      replica: undefined,
      isLost: false,
      unmonitored: new Set(),
      compactor: new Compactor(args),
      isLeaving: false,
      hintMs: Number.POSITIVE_INFINITY,
      placing: { placed: undefined, placedMs: 0 },
      placer: placerOf(args),
      heard: new Set()
    }
    ctx.show({ role: 'recovering', term: 0, leader: '' })
    ctx.run(recoverFlow(ctx, state))
    return state
  },
  on: guarded({
    ...snapshotHandlers,
    ...keyHandlers,
    ...authHandlers,
    ...proposeHandlers,
    ...watchHandlers,
    ...leaseHandlers,
    ...alarmHandlers,
    raft(ctx, state, { messages }) {
      const { replica } = state
      if (state.unmonitored.delete(ctx.from)) ctx.monitor(ctx.from)
      if (replica === undefined) return hear(state, ctx.from)
      if (replica.raft.membership.removed.includes(ctx.from)) return tellRemoved(ctx, replica, ctx.from)
      raftNow(ctx, replica)
      for (const message of messages) {
        if (message.type === 'snapshot') ctx.run(receiveSnapshot(ctx, replica, message))
        else stepWithin(replica, message)
      }
    },
    timeOut: (ctx, { replica }) => void (replica !== undefined && raftNow(ctx, replica).campaign()),
    ...roomHandlers,
    currentTerm(_ctx, { replica, isLost }) {
      if (replica !== undefined) return { term: replica.raft.term }
      return isLost ? { term: null } : starting()
    },
    removed(ctx, state, { decided }) {
      if (state.replica === undefined) return hear(state, ctx.from) // Whom it asks in its own time.
      if (state.isLeaving) return
      ctx.log('removed', { toldBy: ctx.from })
      leave(ctx, state, decided)
    },
    ...memberHandlers,
    ...rejoinHandlers,
    ...supportHandlers,
    ...statusHandlers,
    log: (_ctx, { replica }, { index }) => (replica === undefined ? starting() : logPart(replica.raft, index)),
    ...hashHandlers
  }),
  timers: {
    wake(ctx, state) {
      const { replica } = state
      if (replica === undefined) return
      if (isMute(replica.room)) replica.pace.skip(ctx.nowMs)
      else replica.pace.wake(replica.raft, ctx.nowMs)
      askWhetherRemoved(ctx, replica)
      if (state.args.supervisor === undefined) remindRemoved(ctx, replica)
      tendLeases(ctx, replica)
      placeAgain(ctx, replica, state.placing, state.placer)
    },
    again: () => undefined, // Its turn is followed by `settled`.
    hint(ctx, state) {
      const { replica } = state
      state.hintMs = Number.POSITIVE_INFINITY
      if (replica !== undefined && replica.raft.leader === null) raftNow(ctx, replica).campaign()
    },
    news: (ctx, { replica }) => void (replica !== undefined && sendNews(ctx, replica)),
    compact(ctx, { replica, compactor }) {
      ctx.timer('compact', 'real', compactor.everyMs)
      if (replica !== undefined) compactor.compactOld(replica)
    },
    corruption(ctx, { args, replica }) {
      ctx.timer('corruption', 'real', args.corruptionCheckEveryMs ?? corruptionCheckEveryMsDefault)
      if (replica !== undefined) ctx.run(checkCorruption(ctx, replica))
    },
    progress(ctx, { args, replica }) {
      ctx.timer('progress', 'real', args.watchProgressEveryMs ?? progressEveryMsDefault)
      if (replica !== undefined) notifyProgress(replica)
    },
    rested: (ctx, { replica }) => void (replica !== undefined && endRests(ctx, replica))
  },
  sink(_ctx, { replica }, sink, event) {
    if (replica !== undefined && !standingSinkChanged(replica, sink, event)) sinkChanged(replica, sink, event)
  },
  details: ({ replica, hintMs }) => detailsOf(replica, hintMs),
  down(ctx, state, actor) {
    const { args, replica, unmonitored } = state
    unmonitored.add(actor)
    if (replica === undefined) return
    const led = replica.raft.leader === actor
    raftNow(ctx, replica).peerDown(actor)
    if (!led) return
    const campaignSoon = (): void => {
      const delayMs = ctx.random() * hintJitterMsMax
      state.hintMs = ctx.nowMs + delayMs
      ctx.timer('hint', 'real', delayMs)
    }
    if (args.leaseReads === true) ctx.run(askWhetherItLeads(replica, actor, campaignSoon))
    else campaignSoon()
  },
  settled(ctx, state) {
    const { replica, snapshots } = state
    if (replica === undefined) return
    state.compactor.compactExcess(replica, ctx.clusterMs)
    if (process(ctx, replica)) ctx.timer('again', 'real', 0)
    showIndexes(ctx, replica)
    if (isRoomDue(replica)) ctx.run(makeRoom(ctx, replica))
    if (snapshotDue(replica, snapshots) || (replica.raft.needsSnapshot && !replica.snapshotting)) ctx.run(takeSnapshot(ctx, replica))
    place(ctx, replica, state.placing, state.placer)
    sleepOn(ctx, state, replica)
    if (!isRemoved(ctx.self, replica) || state.isLeaving) return
    ctx.log('removed', { index: replica.applied.index })
    leave(ctx, state)
  }
}

/** Until something is due: an idle member wakes for nothing else. */
function sleepOn(ctx: StoreContext, { args }: StoreState, { pace, raft, leasing }: Replica): void {
  const reminds = args.supervisor === undefined && raft.isLeader && raft.membership.removed.length > 0
  const otherMs = reminds ? ctx.nowMs + (args.tickMs ?? tickMsDefault) : leasesDueMs(leasing)
  const sleepMs = pace.sleepMs(raft, ctx.nowMs, otherMs)
  if (sleepMs !== undefined) ctx.timer('wake', 'real', sleepMs)
}

function hear({ heard }: StoreState, from: string): void {
  if (heard.size < heardMax) heard.add(from)
}

/** Where nobody supervises them: one that knows only members that are gone has nobody to ask. */
function remindRemoved(ctx: StoreContext, replica: Replica): void {
  const { isLeader, membership } = replica.raft
  const member = membership.removed[replica.reminded % membership.removed.length]
  if (!isLeader || member === undefined) return
  replica.reminded++
  tellRemoved(ctx, replica, member)
}

const tellRemoved = (ctx: StoreContext, { raft }: Replica, member: string): void =>
  ctx.tell(member as typeof ctx.self, 'removed', { decided: raft.decided })

/** A learner does not campaign: it would never hear that it was removed. Who knows says so to whoever speaks to it. */
function askWhetherRemoved(ctx: StoreContext, { raft }: Replica): void {
  if (raft.isVoter || raft.leader !== null) return
  const members = membersOf(raft.membership)
  const other = members[Math.floor(ctx.random() * members.length)]
  if (other !== undefined && other !== ctx.self) ctx.tell(other as typeof ctx.self, 'raft', { messages: [] })
}

/** So much of the time for which followers stand by their leader that clocks may differ by a quarter, and a tick is lost. */
const leaseShare = 0.75

function leasesOf(ctx: StoreContext, args: StoreArgs): { leaseReads?: LeaseReads } {
  if (args.leaseReads !== true) return {}
  const electionTicks = args.raft?.electionTicks ?? raftTicks.electionTicks
  const leaseMs = leaseShare * (electionTicks - 1) * (args.tickMs ?? tickMsDefault)
  return { leaseReads: { nowMs: () => ctx.nowMs, leaseMs, clocksAgree: () => ctx.clocksAgree } }
}

/** Whom this member may ask to start others. */
function placerOf(args: StoreArgs): Placer | undefined {
  const { supervisor, beside = [] } = args
  return supervisor === undefined ? undefined : { supervisor: supervisor as Ref<StorePlace>, args, beside }
}

/** Removed: whoever supervises it is not to start it again, and is told of the members it knew: it may be that nobody else does. */
function leave(ctx: StoreContext, state: StoreState, told?: Decided): void {
  const { replica, placer } = state
  state.isLeaving = true
  state.replica = undefined
  ctx.show({ role: 'removed', term: 0, leader: '' })
  function* end(): Flow<void> {
    const members = yield* sayGoodbye(ctx, replica, told)
    const known = { voters: members.filter(member => member !== ctx.self), learners: [], removed: [ctx.self] }
    if (placer !== undefined) placeMembers(ctx, placer, known)
    ctx.stop(removedReason)
  }
  ctx.run(end())
}

function* recoverFlow(ctx: StoreContext, state: StoreState): Flow<void> {
  const { args } = state
  const raft = { ...raftTicks, ...args.raft, id: ctx.self as string, ...leasesOf(ctx, args) }
  const tickMs = args.tickMs ?? tickMsDefault
  const electionMs = (raft.electionTicks + raft.electionJitterTicks) * tickMs
  const lost = (): void => {
    state.isLost = true
    // Only founders are started with the cluster. If they all lost their past, nobody else would start those that can help.
    if (state.placer !== undefined) placeMembers(ctx, state.placer, foundedBy(args.knownMembers ?? []))
  }
  const replica = yield* begin(ctx, { ...args, raft }, lost, state.heard)
  if (typeof replica === 'string') {
    ctx.log('cannot begin', { reason: replica })
    if (replica === removedReason) {
      ctx.log('removed', { toldBy: 'its past, or the others' })
      return leave(ctx, state)
    }
    return ctx.stop(replica)
  }
  replica.leasing = newLeasing({
    ttlSecondsMin: Math.max(ttlSecondsMinDefault, Math.ceil((1.5 * electionMs) / 1000)),
    extensionMs: electionMs,
    checkpointEveryMs: args.leaseCheckpointEveryMs ?? checkpointEveryMsDefault
  })
  replica.quota = newQuota(args.quotaBytes ?? quotaBytesDefault)
  replica.pace = new Pace(tickMs, ctx.nowMs)
  if (args.supervisor !== undefined) yield* releaseNewborn(ctx, replica, args.supervisor)
  state.replica = replica
  watchPeers(ctx, replica)
  ctx.timer('compact', 'real', state.compactor.everyMs)
  ctx.timer('progress', 'real', args.watchProgressEveryMs ?? progressEveryMsDefault)
  ctx.timer('corruption', 'real', args.corruptionCheckEveryMs ?? corruptionCheckEveryMsDefault)
  ctx.log('recovered', { term: replica.raft.term, index: replica.applied.index, revision: replica.mvcc.revision })
  if (args.members[0] === ctx.self) yield* firstElection(ctx, replica, args.members)
}

/** A cluster that starts need not wait for an election timeout: its first member campaigns once it has company. */
function* firstElection(ctx: StoreContext, replica: Replica, members: readonly string[]): Flow<void> {
  const untilMs = ctx.nowMs + firstElectionMs
  for (const other of members.slice(1) as Ref<StoreMemberProtocol>[]) {
    while (replica.raft.leader === null && ctx.nowMs < untilMs) {
      const answer = yield* ask(other, firstElectionMs, 'currentTerm')
      if (answer.ok) break
      yield* sleep('real', firstElectionRetryMs)
    }
    if (members.length <= 3) break // With this one they are a majority.
  }
  if (replica.raft.leader === null && ctx.nowMs < untilMs) raftNow(ctx, replica).campaign() // With pre-vote: a leader we have not heard of stays.
}
