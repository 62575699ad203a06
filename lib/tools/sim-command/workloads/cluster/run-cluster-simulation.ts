// Runs a whole cluster with users, watchers and a nemesis. The faults then end, in some seeds first for only a majority
// of the store, and the cluster must reach its desired state. Finally the history is checked.

import type { FaultPlan } from '../../../../faults/index.js'
import { Nemesis } from '../../../../faults/sim/index.js'
import { clusterPorts } from '../../../../io/simulated/index.js'
import { ApiClient, type ApiRef, type Resource, resources } from '../../../../kubernetes/client/index.js'
import { machineOf, type Ref } from '../../../../runtime/actor/index.js'
import { type LogRecord, rootMachine, World } from '../../../../runtime/sim/index.js'
import { firstLines, forkSeed, type Random, seededRandom } from '../../../../runtime/std/index.js'
import type { StoreMemberProtocol } from '../../../../store/member/index.js'
import type { StoreRef } from '../../../../store/storage/index.js'
import {
  ApiRecorder,
  checkApi,
  checkRaftInvariants,
  guarantees,
  isIndeterminate,
  type LeaderObservation,
  type MemberState
} from '../../../checkers/index.js'
import { enabledFaultsOf, tearShare } from '../fault-settings.js'
import {
  countFaultsByKind,
  isFailing,
  type RunListener,
  type RunResult,
  type RunViolation,
  type WorkloadRun
} from '../run-options-and-result.js'
import type { RunControl } from '../store/client.js'
import { UserScript } from './choose-next-user-request.js'
import { WatchScript } from './choose-next-watch-step.js'
import type { ClusterActors, SimMachineSpec } from './cluster-actors.js'
import { findConvergenceProblems } from './convergence.js'
import type { ClusterEventName } from './coverage-events.js'
import { customKindOfUser, findPolicyProblems, type UserCustomKind } from './crds-quotas-and-roles.js'
import { runEvictor } from './evictor.js'
import { planClusterFaults } from './fault-plans.js'
import { clusterGuarantees, computePodStats } from './guarantee-names.js'
import { InformerChecker } from './informer-checker.js'
import { checkClusterInvariants } from './invariants/index.js'
import { managedKinds } from './managed-kinds/index.js'
import { apiTimeoutMs, readClusterState } from './read-cluster-objects.js'
import type { ClusterRunConfig } from './run-config.js'
import { ClusterHistory } from './store-change-history.js'
import { runUnlistableCrdClient } from './unlistable-crd-client.js'
import { runClusterUser } from './user.js'
import { tierLabel, tiers } from './user-objects.js'
import { runClusterWatcher } from './watcher.js'

const startLimitMs = 30_000
const pollMs = 500
const quietMs = 1_000
const deliveryMs = 100
const catchUpMs = 10_000 // The time that a watcher needs to notice a silently dropped stream and to catch up.
// Informers need longer than watchers, because their idle timeout is longer and they back off.
const informersCatchUpMs = 50_000
const namespace = 'default'
const otherNamespace = 'kube-public'
const watchSecondsMax = 15
/** The resources whose stored versions are all compared with the responses that clients received. */
const checkedResources = [
  'configmaps',
  'deployments',
  'services',
  'pods',
  'customresourcedefinitions',
  'resourcequotas',
  'clusterroles'
]

export class ClusterRun {
  readonly #config: ClusterRunConfig
  readonly #world: World
  readonly #userRandom: Random
  readonly #watcherRandom: Random
  readonly #apiservers: readonly ApiRef[]
  readonly #stores: readonly string[]
  readonly #history: ClusterHistory
  readonly #control: RunControl
  readonly #recorder: ApiRecorder
  readonly #usersDone: (() => boolean)[] = []
  readonly #watchers: WatchScript[] = []
  readonly #informerCheckers: readonly InformerChecker[]
  readonly #faultPlans: readonly FaultPlan[]
  readonly #kinds: readonly UserCustomKind[]
  readonly #nemesis: Nemesis
  readonly #leaders: LeaderObservation[] = []
  readonly #violations: RunViolation[] = []
  readonly #counts = new Map<ClusterEventName, number>()
  readonly #leadingManagers = new Set<string>()
  #firstOverlap: number | undefined
  #managerElections = 0 // How many times a controller-manager became the leader.
  /**
   * The revision at which each controller first ended. The key '' stands for a failover of the whole
   * controller-manager.
   */
  readonly #firstRestartRevisions = new Map<string, number>()
  /** The number of pod creations with an unknown outcome, keyed by the owner's `namespace/name`. */
  readonly #indeterminateCreates = new Map<string, number>()

  constructor(config: ClusterRunConfig, actors: ClusterActors, listener: RunListener = {}) {
    this.#config = config
    this.#kinds = Array.from({ length: config.users }, (_, index) => customKindOfUser(`user-${index}`))
    const random = seededRandom(config.seed ^ 0x63686173)
    this.#userRandom = seededRandom(forkSeed(random))
    this.#watcherRandom = seededRandom(forkSeed(random))
    this.#control = { stopping: false, operationsLeft: config.operationsMax }
    this.#world = new World({
      seed: config.seed,
      ports: clusterPorts(actors.resources),
      disk: { syncUs: config.syncUs, tearShare },
      messagePassing: actors,
      observer: listener.observer
    })
    this.#recorder = new ApiRecorder({
      nowUs: () => this.#world.timeline.nowUs,
      written: [`configmaps/${namespace}/`],
      lived: ['deployments', 'services'].map(resource => `${resource}/${namespace}/`)
    })
    this.#world.onLog(record => this.#handleLogRecord(record))
    if (listener.logged !== undefined) this.#world.onLog(listener.logged)
    const machines = actors.topology(config.shape)
    const addressesOf = (actor: string): string[] =>
      machines.flatMap(({ children }) => children.filter(child => child.actor === actor).map(({ address }) => address))
    this.#apiservers = addressesOf('apiserver') as unknown as ApiRef[]
    this.#stores = addressesOf('store')
    this.#history = new ClusterHistory(this.#stores as unknown as StoreRef[])
    this.#informerCheckers = config.holds
      ? [new InformerChecker(resources.pods), new InformerChecker(resources.configMaps)]
      : []
    for (const machine of machines) this.#startMachine(machine, actors)
    this.#faultPlans = planClusterFaults(config, random)
    this.#nemesis = new Nemesis(this.#world, {
      seed: forkSeed(random),
      spec: { machines, controllersOf: actors.controllersOf },
      corruptible: config.corruptible,
      strikes: config.strikes
    })
  }

  /**
   * Starts the supervisor of one machine. It runs on the root machine, which stands for the main thread and gets no
   * faults.
   */
  #startMachine({ name, children }: SimMachineSpec, actors: ClusterActors): void {
    const { args } = this.#config
    const configuredChildren = children.map(child => ({
      ...child,
      args: { ...(child.args as object), ...args[child.actor], ...args[child.address] }
    }))
    this.#world.start(
      `${rootMachine}/${name}`,
      actors.supervisor,
      { children: configuredChildren },
      `${rootMachine}/main`
    )
  }

  run(): WorkloadRun {
    const { config, world } = { config: this.#config, world: this.#world }
    world.newClient(`${rootMachine}/historian`).run(() => this.#history.follow())
    this.#awaitConvergence('the cluster does not start', startLimitMs, clusterGuarantees.convergence)
    this.#startUsers()
    this.#startWatchers()
    this.#startInformerCheckers()
    this.#startEvictors()
    this.#startCrdClient()
    const faults = this.#faultPlans.flatMap(plan => plan.faults)
    this.#nemesis.run(faults, Math.max(0, config.forMs - config.calmMs - world.nowMs))
    this.#control.stopping = true
    const hasMajorityConverged = this.#healMajority()
    const healedMs = world.nowMs
    this.#nemesis.heal()
    this.#awaitUsers()
    const converged =
      hasMajorityConverged &&
      this.#awaitConvergence('not in the desired state', config.recoveryMs, clusterGuarantees.convergence)
    const recoveredMs = world.nowMs - healedMs
    const endMs = Math.max(config.forMs, world.nowMs + quietMs, healedMs + catchUpMs)
    world.run(endMs - deliveryMs)
    const deliveredRevision = this.#history.lastChangeOf(checkedResources)
    world.run(endMs)
    const states = this.#readMemberStates()
    this.#checkInformers(converged)
    this.#awaitWatchDelivery(deliveredRevision)
    this.#violations.push(...checkRaftInvariants({ leaders: this.#leaders, states }))
    const result = this.#result(converged, recoveredMs)
    const strikes = isFailing(result) ? this.#nemesis.strikes : []
    return {
      result: { ...result, strikes },
      history: undefined,
      api: this.#recorder,
      isQuiet: converged,
      compactsByItself: false
    }
  }

  /** Extends the run briefly if a last-moment change, such as a Job's retry, may not have reached the watchers yet. */
  #awaitWatchDelivery(deliveredRevision: number): void {
    const untilMs = this.#world.nowMs + quietMs
    for (
      let last = deliveredRevision;
      last !== this.#history.lastChangeOf(checkedResources) && this.#world.nowMs < untilMs;
    ) {
      last = this.#history.lastChangeOf(checkedResources)
      this.#world.run(this.#world.nowMs + deliveryMs)
    }
  }

  /**
   * In some seeds, heals all but a minority of the stores, and checks that the cluster converges. The first machine is
   * always healed, because it may run the only instance of the other control plane components.
   */
  #healMajority(): boolean {
    const { stranded, strandedFirst, recoveryMs } = this.#config
    const machines = this.#stores.slice(1).map(store => machineOf(store))
    const rotated = [...machines.slice(strandedFirst - 1), ...machines.slice(0, strandedFirst - 1)]
    // Corrupted stores are the first to stay faulty, because they can recover only if the other members form a majority
    // (docs/reference/store.md).
    const order = [
      ...rotated.filter(name => this.#nemesis.hasCorrupted(name)),
      ...rotated.filter(name => !this.#nemesis.hasCorrupted(name))
    ]
    if (stranded === 0 || this.#nemesis.heal(order.slice(0, stranded)).length === 0) return true
    this.#count('minority left behind')
    this.#awaitUsers()
    return this.#awaitConvergence('not in the desired state', recoveryMs, clusterGuarantees.majority)
  }

  #awaitUsers(): void {
    this.#world.runUntil(
      () => this.#usersDone.every(done => done()),
      this.#world.nowMs + this.#config.timeoutMs + quietMs
    )
  }

  #result(converged: boolean, recoveredMs: number): RunResult {
    const { operations } = this.#recorder
    const writes = operations.filter(({ verb }) => verb !== 'get' && verb !== 'list')
    const pods = computePodStats(this.#history)
    const firstRestartOf = (controller: string): number =>
      Math.min(...['', controller].map(name => this.#firstRestartRevisions.get(name) ?? Number.POSITIVE_INFINITY))
    const facts = { firstRestartOf, firstOverlap: this.#firstOverlap, indeterminateCreates: this.#indeterminateCreates }
    this.#violations.push(...checkClusterInvariants(this.#history, facts))
    const readResources = [...checkedResources, ...this.#kinds.map(({ resource }) => resource.plural)]
    this.#recorder.store = {
      resources: new Set(readResources),
      changes: [...this.#history.apiChanges(readResources, this.#recorder)]
    }
    this.#violations.push(...checkApi(this.#recorder, converged))
    for (const { resumed, relisted } of this.#watchers) {
      this.#count('watch resumed', resumed)
      this.#count('watch relisted', relisted)
    }
    const inDoubt = writes.filter(isIndeterminate).length
    this.#count('indefinite write', inDoubt)
    this.#count('election', Math.max(0, this.#leaders.length - 1))
    this.#count('eviction', pods.evictions)
    this.#count('controller failover', Math.max(0, this.#managerElections - 1))
    const kills = this.#nemesis.strikes.filter(({ fault }) => fault.action === 'kill')
    this.#count('machine lost', kills.filter(({ fault }) => this.#world.machines.has(fault.targets.join())).length)
    const members = this.#stores.length
    this.#count(`${members} store${members === 1 ? '' : 's'}` as ClusterEventName)
    return {
      seed: this.#config.seed,
      members,
      violations: this.#violations,
      unknown: undefined,
      events: Object.fromEntries(this.#counts),
      troubles: enabledFaultsOf(this.#faultPlans),
      inflicted: countFaultsByKind(this.#nemesis.strikes),
      strikes: [],
      clients: this.#config.users,
      watchers: this.#watchers.length,
      operations: operations.length,
      acknowledged: writes.filter(({ outcome }) => outcome !== undefined && outcome.kind !== 'failed').length,
      inDoubt,
      revisionLast: this.#history.revision,
      podsMax: pods.podsMax,
      recoveredMs,
      virtualMs: this.#world.nowMs,
      envelopes: this.#world.timeline.eventCount,
      traceHash: this.#world.trace.hash
    }
  }

  // Clients --------------------------------------------------------------------------------------------

  #startUsers(): void {
    for (let index = 0; index < this.#config.users; index++) {
      const name = `user-${index}`
      const { deploymentsMax, replicasMin, replicasMax, mix } = this.#config
      const enabledKinds = managedKinds.filter(kind => this.#config.kept.includes(kind.name))
      const random = seededRandom(forkSeed(this.#userRandom))
      const options = {
        name,
        namespace,
        random,
        recorder: this.#recorder,
        deploymentsMax,
        replicasMin,
        replicasMax,
        mix,
        enabledKinds,
        otherNamespace
      }
      const script = new UserScript(options)
      const delayRandom = seededRandom(forkSeed(this.#userRandom))
      const actor = this.#world.newClient(`${rootMachine}/${name}`)
      const pending = actor.run(ctx =>
        runClusterUser(script, this.#clientOf(ctx), this.#config, delayRandom, this.#control)
      )
      this.#usersDone.push(() => pending.done)
    }
  }

  #startWatchers(): void {
    const selector = { [tierLabel]: tiers[0] as string }
    const watched: readonly (() => void)[] = [
      () => this.#startWatcher('pods', resources.pods),
      () => this.#startWatcher('configmaps', resources.configMaps),
      () => this.#startWatcher('deployments', resources.deployments),
      () => this.#startWatcher('tier', resources.configMaps, namespace, selector)
    ]
    for (const start of watched.slice(0, this.#config.watchersMax)) start()
  }

  #startWatcher(
    label: string,
    resource: Resource,
    watchNamespace?: string,
    selector?: Readonly<Record<string, string>>
  ): void {
    const client = `watcher-of-${label}`
    const random = seededRandom(forkSeed(this.#watcherRandom))
    const options = { client, resource, namespace: watchNamespace, selector, random, recorder: this.#recorder }
    const script = new WatchScript({ ...options, timeoutSecondsMax: watchSecondsMax })
    this.#watchers.push(script)
    this.#world.newClient(`${rootMachine}/${client}`).run(ctx => runClusterWatcher(script, this.#clientOf(ctx)))
  }

  #startInformerCheckers(): void {
    if (this.#informerCheckers.length === 0) return
    this.#world.newClient(`${rootMachine}/holder`).perform(ctx => {
      const client = this.#clientOf(ctx)
      for (const checker of this.#informerCheckers) checker.start(ctx, client)
    })
  }

  /**
   * Starts evictors if the users create PodDisruptionBudgets. There are two, because budgets must hold under concurrent
   * evictions.
   */
  #startEvictors(): void {
    const { seed, evictEveryMs, mix } = this.#config
    if (evictEveryMs === 0 || (mix.managed ?? 0) === 0) return
    for (const index of [0, 1]) {
      const random = seededRandom(seed ^ (0x45766963 + index))
      const actor = this.#world.newClient(`${rootMachine}/evictor-${index}`)
      actor.run(ctx => runEvictor(this.#clientOf(ctx), namespace, evictEveryMs, random, this.#control))
    }
  }

  #startCrdClient(): void {
    if (!this.#config.defines) return
    const random = seededRandom(this.#config.seed ^ 0x53706172)
    const actor = this.#world.newClient(`${rootMachine}/definer`)
    const pending = actor.run(ctx => runUnlistableCrdClient(this.#clientOf(ctx), otherNamespace, random, this.#control))
    this.#usersDone.push(() => pending.done)
  }

  #clientOf(ctx: ConstructorParameters<typeof ApiClient>[0]): ApiClient {
    return new ApiClient(ctx, {
      apiservers: this.#apiservers,
      failsOver: true,
      attemptTimeoutMs: this.#config.timeoutMs
    })
  }

  // Log events -----------------------------------------------------------------------------------------

  #handleLogRecord({ atUs, address, event, fields }: LogRecord): void {
    switch (event) {
      case 'became leader':
        this.#nemesis.leader = address
        return void this.#leaders.push({ term: Number(fields.term), member: address, atUs })
      case 'snapshot installed':
        return this.#count('follower snapshot')
      case 'torn tail cut':
        return this.#count('torn tail')
      case 'log damaged':
      case 'snapshot damaged':
        // Damage without an injected corruption means that the store damaged its own files. Report it here, because a
        // rejoin would repair and hide it.
        if (!this.#nemesis.hasCorrupted(machineOf(address)))
          this.#addViolation(guarantees.noDamage, `${address} at ${atUs} us: ${JSON.stringify(fields)}`)
        return this.#count('damaged log')
      case 'rejoined':
        return this.#count('rejoin')
      case 'started leading':
        if (this.#managerElections++ > 0) this.#recordRestart('')
        return this.#recordLeader(address)
      case 'child died':
        return void this.#leadingManagers.delete(String(fields.address))
      case 'controller ended':
        this.#recordRestart(String(fields.controller))
        return this.#count('controller failover')
      case 'creation in doubt':
        return void this.#indeterminateCreates.set(
          String(fields.owner),
          (this.#indeterminateCreates.get(String(fields.owner)) ?? 0) + 1
        )
      case 'failed':
      case 'gave up':
      case 'request failed':
        return this.#addViolation(
          clusterGuarantees.noFailure,
          `${address} at ${atUs} us: ${event} ${JSON.stringify(fields)}`
        )
      default:
    }
  }

  /** A manager exits when it stops leading, so any earlier leader that still runs believes that it leads. */
  #recordLeader(address: string): void {
    const hasRival = this.#leadingManagers.values().some(other => other !== address && this.#world.isRunning(other))
    if (hasRival) this.#firstOverlap ??= this.#history.revision
    this.#leadingManagers.add(address)
  }

  #recordRestart(controller: string): void {
    this.#firstRestartRevisions.getOrInsert(controller, this.#history.revision)
  }

  #count(event: ClusterEventName, by = 1): void {
    this.#counts.set(event, (this.#counts.get(event) ?? 0) + by)
  }

  #addViolation(guarantee: string, excerpt: string): void {
    if (this.#violations.length < 20) this.#violations.push({ guarantee, excerpt })
  }

  // Liveness -------------------------------------------------------------------------------------------

  /**
   * Runs until the cluster reaches its desired state. Records a violation and returns false if that takes longer than
   * `withinMs`.
   */
  #awaitConvergence(message: string, withinMs: number, guarantee: string): boolean {
    const limitMs = this.#world.nowMs + withinMs
    for (;;) {
      const problems = this.#convergenceProblems()
      if (problems.length === 0) return true
      if (this.#world.nowMs >= limitMs) {
        this.#addViolation(guarantee, `${message} after ${withinMs} ms:\n${firstLines(problems, 20).join('\n')}`)
        return false
      }
      this.#world.run(this.#world.nowMs + pollMs)
    }
  }

  #convergenceProblems(): string[] {
    const pending = this.#world.client.run(ctx =>
      readClusterState(this.#clientOf(ctx), namespace, this.#kinds, this.#history)
    )
    this.#world.runUntil(() => pending.done, this.#world.nowMs + 8 * apiTimeoutMs)
    if (pending.value === undefined) return ['no answer']
    if (typeof pending.value === 'string') return [pending.value]
    const problems = [
      ...findConvergenceProblems(pending.value, this.#config.shape.nodes),
      ...findPolicyProblems(pending.value)
    ]
    if (this.#history.revision === 0) problems.push('no history')
    return problems
  }

  #checkInformers(converged: boolean): void {
    const limitMs = this.#world.nowMs + informersCatchUpMs
    const differences = (): string[] =>
      this.#informerCheckers.flatMap(checker =>
        checker.differences(this.#history.currentRevisions(checker.resource.plural))
      )
    while (converged && differences().length > 0 && this.#world.nowMs < limitMs)
      this.#world.run(this.#world.nowMs + pollMs)
    const remaining = converged ? differences() : []
    if (remaining.length > 0) this.#addViolation(clusterGuarantees.informerCache, firstLines(remaining, 20).join('\n'))
    for (const { orderErrors } of this.#informerCheckers)
      if (orderErrors.length > 0)
        this.#addViolation(clusterGuarantees.informerEvents, firstLines(orderErrors, 5).join('\n'))
  }

  /** Returns each store member's revision and hash, once all members agree or the time limit expires. */
  #readMemberStates(): MemberState[] {
    const limitMs = this.#world.nowMs + 5_000
    for (;;) {
      const states = this.#stores.flatMap(member => {
        const reply = this.#world.client.call(member as Ref<StoreMemberProtocol>, quietMs, 'hash', { revision: 0 })
        if (reply.ok) return [{ member, ...reply.value }]
        if (this.#world.nowMs >= limitMs)
          this.#addViolation(clusterGuarantees.convergence, `${member} did not return its hash: ${reply.error.detail}`)
        return []
      })
      const agree = states.length === this.#stores.length && checkRaftInvariants({ leaders: [], states }).length === 0
      const caughtUp = agree && this.#history.revision >= (states[0]?.revision ?? 0)
      if (caughtUp || this.#world.nowMs >= limitMs) return states
      this.#world.run(this.#world.nowMs + pollMs)
    }
  }
}
