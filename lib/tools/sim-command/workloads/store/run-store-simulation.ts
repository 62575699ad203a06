// Runs store members with clients, watchers and a nemesis. The faults then end, in some seeds first for only a
// majority, and all members must recover. Finally the history is checked.

import { type FaultPlan, planFaults, variantsOf } from '../../../../faults/index.js'
import { Nemesis, type PlannedMachine } from '../../../../faults/sim/index.js'
import { storePorts } from '../../../../io/simulated/index.js'
import { machineOf, type Ref } from '../../../../runtime/actor/index.js'
import { type LogRecord, type PendingResult, rootMachine, World } from '../../../../runtime/sim/index.js'
import { forkSeed, type Random, seededRandom } from '../../../../runtime/std/index.js'
import type { StoreMemberProtocol } from '../../../../store/member/index.js'
import {
  checkRaftInvariants,
  checkStore,
  type Guarantee,
  guarantees,
  type LeaderObservation,
  type MemberState,
  type Violation,
  violation
} from '../../../checkers/index.js'
import { AuthRun } from '../auth/clients-and-checks.js'
import { enabledFaultsOf, faultRateSpread, tearShare } from '../fault-settings.js'
import { LeaseRun } from '../lease/clients-and-checks.js'
import {
  countFaultsByKind,
  isFailing,
  type RunListener,
  type RunResult,
  type StoreActors,
  type WorkloadRun
} from '../run-options-and-result.js'
import { StoreHistoryRecorder, type StoreMemberRef } from '../store-history-recorder.js'
import { keyEnd, keyPrefix, readerMix, StoreClient, type StoreRunControl } from './client.js'
import { countEvents, eventsByLogMessage, membershipChangeEvents, type StoreEventName } from './coverage-events.js'
import type { FeatureRun } from './interface-for-testing-features.js'
import { MembershipChanger } from './membership-changer.js'
import { isDiskDamage, type StoreRunConfig } from './run-config.js'
import { RaftLogSampler } from './sample-raft-logs.js'
import { generateWatcherOptions, StoreWatcher } from './watcher.js'

const clientMachine = 'client-0'
const startMs = 2000 // The time allowed for the first election.
const quietMs = 1000 // The time allowed for watchers to catch up after their members have.
const pollMs = 200
const probeTimeoutMs = 1000
const observerPrefix = 'observer'
const readersShare = 0.5 // The readers' share of operations, if there are readers.

export class StoreRun {
  readonly #config: StoreRunConfig
  readonly #world: World
  readonly #recorder: StoreHistoryRecorder
  readonly #watcherRandom: Random
  readonly #clientRandom: Random
  readonly #control: StoreRunControl
  readonly #clients: PendingResult<void>[] = []
  readonly #watchers: StoreWatcher[] = []
  readonly #leaders: LeaderObservation[] = []
  readonly #logSampler: RaftLogSampler
  readonly #violations: Violation[] = []
  readonly #counts = new Map<StoreEventName, number>()
  readonly #nemesis: Nemesis
  readonly #faultPlan: FaultPlan
  readonly #feature: FeatureRun | undefined
  readonly #membershipChanger: MembershipChanger | undefined

  constructor(config: StoreRunConfig, actors: StoreActors, listener: RunListener = {}) {
    this.#config = config
    const random = seededRandom(config.seed ^ ~config.salt)
    this.#watcherRandom = seededRandom(forkSeed(random))
    this.#clientRandom = seededRandom(forkSeed(random))
    this.#control = { stopping: false, operationsLeft: config.operationsMax, alarms: 0 }
    this.#world = new World({
      seed: forkSeed(random),
      ports: storePorts,
      disk: { syncUs: config.syncUs, tearShare },
      messagePassing: actors,
      observer: listener.observer
    })
    this.#recorder = new StoreHistoryRecorder(this.#world)
    this.#logSampler = new RaftLogSampler(this.#world, config.members)
    this.#membershipChanger = this.#createMembershipChanger(actors)
    this.#world.onLog(record => this.#handleLogRecord(record))
    if (listener.logged !== undefined) this.#world.onLog(listener.logged)
    for (const member of config.members)
      this.#world.start(member, actors.store, { ...config.args, members: config.members })
    this.#nemesis = this.#createNemesis(forkSeed(random))
    this.#faultPlan = planFaults(forkSeed(random), {
      variants: variantsOf(config.troubles),
      variantsMin: config.troublesMin,
      everyMs: config.troubleEveryMs,
      rateSpread: faultRateSpread,
      durationMs: { min: 0, max: config.troubleLastsMsMax },
      forMs: config.safetyMs
    })
    this.#feature = this.#createFeatureRun(random)
  }

  run(): WorkloadRun {
    const { config, world } = { config: this.#config, world: this.#world }
    this.#supervise()
    world.run(startMs)
    this.#logSampler.start()
    this.#startWatchers()
    this.#startClients()
    const membershipChanges = this.#startMembershipChanges()
    this.#nemesis.run(this.#faultPlan.faults, config.safetyMs)
    this.#settleMembers(membershipChanges)
    const hasMajorityRecovered = this.#healMajority()
    const healedMs = world.nowMs
    this.#nemesis.heal()
    const recovered =
      hasMajorityRecovered && this.#awaitWritable(this.#members, healedMs + config.recoveryMs, guarantees.recovery)
    const recoveredMs = world.nowMs - healedMs
    const steadyUs = recovered ? world.timeline.nowUs : undefined
    this.#control.stopping = true
    world.runUntil(() => this.#clients.every(client => client.done), world.nowMs + config.timeoutMs + quietMs)
    if (recovered) this.#feature?.finish()
    const states = recovered ? this.#awaitConvergence(world.nowMs + config.recoveryMs) : []
    world.run(world.nowMs + quietMs)
    if (recovered) this.#checkRemoved()
    this.#violations.push(...checkRaftInvariants({ leaders: this.#leaders, states, logs: this.#logSampler.samples }))
    const featureVerdict = this.#feature?.check(steadyUs, this.#leaders, this.#nemesis.strikes)
    this.#violations.push(...(featureVerdict?.violations ?? []))
    const result = this.#result(recovered, recoveredMs, featureVerdict?.unknown)
    return {
      result: isFailing(result) ? { ...result, strikes: this.#nemesis.strikes } : result,
      history: this.#recorder,
      ...featureVerdict?.histories,
      compactsByItself: 'compactEveryMs' in this.#config.args
    }
  }

  #result(isSettled: boolean, recoveredMs: number, unknown: string | undefined): RunResult {
    const { operations } = this.#recorder
    const verdict = checkStore({
      history: this.#feature?.isPartial === true ? { ...this.#recorder, partial: true } : this.#recorder,
      coversAllKeys: watch => watch.client.startsWith(observerPrefix),
      compactedMax: this.#compactedMax(),
      isSettled
    })
    const events = countEvents(this.#config, operations, this.#watchers)
    for (const [event, count] of this.#counts) events[event] = count
    Object.assign(events, this.#feature?.events(this.#leaders))
    events['alarm raised'] = this.#control.alarms
    events['doubt resolved'] = verdict.indeterminateResolved
    events.election = Math.max(0, this.#leaders.length - 1)
    return {
      seed: this.#config.seed,
      members: this.#config.members.length,
      violations: [...this.#violations, ...verdict.violations],
      unknown: unknown ?? verdict.unknown,
      events,
      troubles: enabledFaultsOf([this.#faultPlan]),
      inflicted: countFaultsByKind(this.#nemesis.strikes),
      strikes: [],
      clients: this.#clients.length,
      watchers: this.#watchers.length - this.#config.members.length,
      operations: operations.length + (this.#feature?.operations.length ?? 0),
      acknowledged: operations.filter(({ kind, outcome }) => kind === 'txn' && outcome?.ok === true).length,
      inDoubt: events['indefinite write'] ?? 0,
      revisionLast: verdict.revisionLast,
      podsMax: 0,
      recoveredMs,
      virtualMs: this.#world.nowMs,
      envelopes: this.#world.timeline.eventCount,
      traceHash: this.#world.trace.hash
    }
  }

  #compactedMax(): number {
    if ('compactEveryMs' in this.#config.args) return Number.POSITIVE_INFINITY
    const requestedRevisions = this.#recorder.operations.map(operation =>
      operation.kind === 'compact' ? operation.revision : 0
    )
    return requestedRevisions.reduce((highest, revision) => Math.max(highest, revision), 0)
  }

  // Participants ---------------------------------------------------------------------------------------

  #createFeatureRun(random: Random): FeatureRun | undefined {
    const { leases, auth } = this.#config
    if (leases !== undefined) return new LeaseRun(this.#world, this.#config, leases, forkRandom(random), this.#control)
    return auth && new AuthRun(this.#world, this.#config, auth, forkRandom(random), this.#recorder, this.#control)
  }

  #createNemesis(seed: number): Nemesis {
    const { leaderShare, corruptible, strikes } = this.#config
    const listMachines = (): PlannedMachine[] => [
      ...this.#allMembers.map(address => ({
        name: machineOf(address),
        children: [{ address, actor: 'store', args: undefined, thread: address }]
      })),
      { name: clientMachine, children: [] }
    ]
    const spec = {
      get machines() {
        return listMachines()
      },
      controllersOf: () => ({ ok: true }),
      sendsDatagrams: true as const
    }
    return new Nemesis(this.#world, { seed, spec, leaderShare, corruptible, strikes })
  }

  /** Periodically restarts the crashed members that no fault keeps down, as a supervisor would. */
  #supervise(): void {
    const { restartMs } = this.#config
    this.#world.at(this.#world.nowMs + restartMs, () => {
      this.#world.restart(
        ({ address }) => this.#allMembers.includes(address) && this.#membershipChanger?.stopped.has(address) !== true
      )
      this.#supervise()
    })
  }

  /** Starts writers and readers alternately, so that a run that is limited to the first few clients has both. */
  #startClients(): void {
    const { remoteClients, clients, readers, clientsMax, perSecond, keys, valueBytesMax, timeoutMs } = this.#config
    const machine = remoteClients ? clientMachine : rootMachine
    const forReaders = readers > 0 ? readersShare : 0
    const writer = { mix: this.#config.mix, thinkMs: (clients * 1000) / (perSecond * (1 - forReaders)) }
    const reader = { mix: readerMix, thinkMs: (readers * 1000) / (perSecond * forReaders) }
    const participants = Array.from({ length: Math.max(clients, readers) }, (_, index) => [
      ...(index < clients ? [{ name: `c${index}`, ...writer }] : []),
      ...(index < readers ? [{ name: `r${index}`, ...reader }] : [])
    ]).flat()
    this.#clients.push(...(this.#feature?.start(machine) ?? []))
    participants.forEach(({ name, mix, thinkMs }, index) => {
      const random = forkRandom(this.#clientRandom)
      if (index >= clientsMax) return
      const clientConfig = { members: this.#allMembers, keys, valueBytesMax, timeoutMs, mix, thinkMs }
      const client = new StoreClient(name, clientConfig, random, this.#recorder, this.#control)
      this.#clients.push(this.#world.newClient(`${machine}/${name}`).run(() => client.run()))
    })
  }

  /**
   * Starts one watcher of all keys per member, which network faults do not affect, and then the randomly configured
   * watchers.
   */
  #startWatchers(): void {
    const { members, remoteClients, watchers, watchersMax, watcherMix } = this.#config
    const allKeysOptions = { key: keyPrefix, end: keyEnd, slowMs: 0, roamMs: undefined, window: 256, startRevision: 1 }
    members.forEach((member, index) => {
      this.#startWatcher(
        rootMachine,
        { ...allKeysOptions, name: `${observerPrefix}${index}`, member: member as StoreMemberRef },
        forkRandom(this.#watcherRandom)
      )
    })
    for (let index = 0; index < Math.min(watchers, watchersMax); index++) {
      const random = forkRandom(this.#watcherRandom)
      this.#startWatcher(
        remoteClients ? clientMachine : rootMachine,
        generateWatcherOptions(`w${index}`, members, watcherMix, random),
        random
      )
    }
  }

  #startWatcher(machine: string, options: ConstructorParameters<typeof StoreWatcher>[0], random: Random): void {
    const watcher = new StoreWatcher(options, this.#config.members, random, this.#recorder, this.#control)
    this.#watchers.push(watcher)
    this.#world.newClient(`${machine}/${options.name}`).run(() => watcher.run())
  }

  // Log events -----------------------------------------------------------------------------------------

  #handleLogRecord(record: LogRecord): void {
    const { atUs, address, event, fields } = record
    this.#membershipChanger?.handleLogRecord(record)
    switch (event) {
      case 'became leader':
        this.#recordElection({ term: Number(fields.term), member: address, atUs })
        return this.#count('election while joint', this.#membershipChanger?.isJoint === true ? 1 : 0)
      case 'membership changed':
        return this.#count(membershipChangeEvents[fields.kind as string] as StoreEventName)
      case 'log damaged':
      case 'snapshot damaged':
        // Damage without an injected corruption means that the member damaged its own files. Report it here, because a
        // rejoin would repair and hide it.
        if (!this.#nemesis.hasCorrupted(machineOf(address)))
          this.#violations.push(
            violation(guarantees.noDamage, `${address} at ${atUs} us: ${event} ${JSON.stringify(fields)}`)
          )
        return this.#count('damaged log')
      case 'leases expired':
      case 'leases checkpointed':
        return this.#count(event === 'leases expired' ? 'lease expired' : 'lease checkpointed', Number(fields.leases))
      case 'failed':
        this.#violations.push(violation(guarantees.noFailure, `${address} at ${atUs} us: ${String(fields.detail)}`))
        return
      case 'ended': {
        const reason = String(fields.reason)
        // A member reserves disk space in advance, so it must survive a full disk.
        if (reason.includes('no space left'))
          this.#violations.push(violation(guarantees.noFailure, `${address} at ${atUs} us: ${reason}`))
        else if (reason.includes('input/output error')) this.#count('failed disk')
        return
      }
      default: {
        const coverageEvent = eventsByLogMessage.get(event)
        if (coverageEvent !== undefined) this.#count(coverageEvent)
      }
    }
  }

  /**
   * Records a new leader, and checks that it is not a removed member. A late winner of an old term is exempt, because
   * its votes may predate the removal.
   */
  #recordElection(leader: LeaderObservation): void {
    const { member, term, atUs } = leader
    const changer = this.#membershipChanger
    if (
      changer?.removals.isBarredFromLeading(member, changer.voters) === true &&
      this.#leaders.every(other => other.term < term)
    )
      this.#violations.push(violation(guarantees.removedStops, `${member} at ${atUs} us leads term ${term}`))
    this.#leaders.push(leader)
    this.#nemesis.leader = member
  }

  #count(event: StoreEventName, by = 1): void {
    this.#counts.set(event, (this.#counts.get(event) ?? 0) + by)
  }

  // Members --------------------------------------------------------------------------------------------

  #createMembershipChanger(actors: StoreActors): MembershipChanger | undefined {
    const {
      movesEveryMs: membershipChangeIntervalMs,
      replaceShare = 0,
      members,
      args,
      corruptible,
      troubles: nemesisFaults,
      salt,
      seed
    } = this.#config
    if (membershipChangeIntervalMs === undefined) return undefined
    return new MembershipChanger({
      initialMembers: members,
      everyMs: membershipChangeIntervalMs,
      random: seededRandom(seed ^ (salt * 7)),
      replacing: { share: replaceShare, random: seededRandom(seed ^ (salt * 11)) },
      votersMin: corruptible.length > 0 && nemesisFaults.some(isDiskDamage) ? 3 : 1,
      start: address => this.#world.start(address, actors.store, { ...args, members })
    })
  }

  #startMembershipChanges(): PendingResult<void> | undefined {
    const changer = this.#membershipChanger
    return changer === undefined ? undefined : this.#world.client.run(() => changer.run())
  }

  /** All past and present members. */
  get #allMembers(): readonly string[] {
    return this.#membershipChanger?.allMembers ?? this.#config.members
  }

  /** The current members. */
  get #members(): readonly string[] {
    return this.#membershipChanger?.members ?? this.#config.members
  }

  /**
   * Stops the membership changes, heals all faults, and waits until all members know the final configuration. Otherwise
   * the members that stay faulty afterwards could be more than a minority of that configuration.
   */
  #settleMembers(membershipChanges: PendingResult<void> | undefined): void {
    const changer = this.#membershipChanger
    if (changer === undefined || membershipChanges === undefined) return
    changer.isStopping = true
    this.#nemesis.heal()
    const limitMs = this.#world.nowMs + this.#config.recoveryMs
    this.#world.runUntil(() => membershipChanges.done, limitMs)
    const settled = (): boolean =>
      !changer.isJoint && this.#members.every(member => this.#memberIfServing(member) !== undefined)
    while (!settled() && this.#world.nowMs < limitMs) this.#world.run(this.#world.nowMs + pollMs)
    this.#counts.set('leadership moved', changer.leadershipTransfers)
  }

  #memberIfServing(member: string): string | undefined {
    const reply = this.#world.client.call(member as Ref<StoreMemberProtocol>, quietMs, 'revision')
    return reply.ok ? member : undefined
  }

  /**
   * Checks that all removed members stop. They learn of their removal from the leader, so this is required only after
   * the store has recovered.
   */
  #checkRemoved(): void {
    const removed = [...(this.#membershipChanger?.removals.all() ?? [])]
    this.#world.runUntil(
      () => removed.every(member => !this.#world.isRunning(member)),
      this.#world.nowMs + this.#config.recoveryMs
    )
    for (const member of removed.filter(member => this.#world.isRunning(member))) {
      this.#violations.push(
        violation(guarantees.removedStops, `${member} is still running ${this.#world.nowMs} ms after the start`)
      )
    }
  }

  // Liveness -------------------------------------------------------------------------------------------

  /** In some seeds, heals all but a minority of the members, and checks that the majority accepts writes. */
  #healMajority(): boolean {
    const { strandedFirst, recoveryMs } = this.#config
    const members = this.#membershipChanger?.voters ?? this.#config.members
    const stranded = Math.min(this.#config.stranded, (members.length - 1) >> 1)
    if (stranded === 0) return true
    // A corrupted member can recover only if the other members form a majority (docs/reference/store.md). So corrupted
    // members are the first to stay faulty, and none of them has to accept writes yet.
    const machines = [...members.slice(strandedFirst), ...members.slice(0, strandedFirst)].map(member =>
      machineOf(member)
    )
    const order = [
      ...machines.filter(name => this.#nemesis.hasCorrupted(name)),
      ...machines.filter(name => !this.#nemesis.hasCorrupted(name))
    ]
    const strandedMachines = new Set(this.#nemesis.heal(order.slice(0, stranded)))
    if (strandedMachines.size === 0) return true
    this.#count('minority left behind')
    const healthyMembers = members.filter(
      member => !strandedMachines.has(machineOf(member)) && !this.#nemesis.hasCorrupted(machineOf(member))
    )
    return this.#awaitWritable(healthyMembers, this.#world.nowMs + recoveryMs, guarantees.majority)
  }

  /** Checks that a write through each of these members succeeds before `limitMs`. */
  #awaitWritable(members: readonly string[], limitMs: number, guarantee: Guarantee): boolean {
    for (const member of members) {
      let lastError = ''
      for (;;) {
        if (this.#world.nowMs >= limitMs) {
          this.#violations.push(
            violation(guarantee, `${member} accepts no writes after ${this.#config.recoveryMs} ms: ${lastError}`)
          )
          return false
        }
        const put = {
          type: 'put',
          key: `${keyPrefix}probe`,
          value: new TextEncoder().encode(`${member} ${this.#world.nowMs}`)
        } as const
        const pending = this.#world.client.run(() =>
          this.#recorder.txn('probe', member as StoreMemberRef, probeTimeoutMs, {
            compares: [],
            success: [put],
            failure: []
          })
        )
        this.#world.runUntil(() => pending.done, this.#world.nowMs + probeTimeoutMs + 100)
        if (pending.value?.ok === true) break
        lastError = pending.value === undefined ? 'no answer' : pending.value.error.detail
        // Clear any alarm that a client left raised, because the store is right to reject writes while it is active.
        if (this.#control.alarms > 0)
          this.#world.client.call(member as StoreMemberRef, probeTimeoutMs, 'alarms', { action: 'deactivate' })
        this.#world.run(this.#world.nowMs + 50)
      }
    }
    return true
  }

  /** Returns each member's revision and hash, once all members agree or the time limit expires. */
  #awaitConvergence(limitMs: number): MemberState[] {
    for (;;) {
      const states = this.#readMemberStates()
      if (checkRaftInvariants({ leaders: [], states }).length === 0 || this.#world.nowMs >= limitMs) return states
      this.#world.run(this.#world.nowMs + pollMs)
    }
  }

  #readMemberStates(): MemberState[] {
    return this.#members.flatMap(member => {
      const reply = this.#world.client.call(member as Ref<StoreMemberProtocol>, quietMs, 'hash', { revision: 0 })
      if (reply.ok) return [{ member, ...reply.value }]
      this.#violations.push(violation(guarantees.recovery, `${member} did not return its hash: ${reply.error.detail}`))
      return []
    })
  }
}

const forkRandom = (random: Random): Random => seededRandom(forkSeed(random))
