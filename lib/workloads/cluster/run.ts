// Runs a whole cluster with users, watchers and a nemesis. The faults then end, in some seeds first for only a majority of the store, and
// the cluster must reach its desired state. Finally the history is checked.

import { ApiRecorder, checkApi, checkCluster, guarantees, isInDoubt, type LeaderFact, type MemberState } from '../../checkers/index.js'
import { clusterPorts } from '../../io/simulated/index.js'
import { ApiClient, type ApiRef, type Resource, resources } from '../../kubernetes/client/index.js'
import { machineOf, type Ref } from '../../runtime/actor/index.js'
import { InjectionLog, type LogRecord, Nemesis, rootMachine, World } from '../../runtime/sim/index.js'
import { firstLines, forkSeed, type Random, seededRandom } from '../../runtime/std/index.js'
import type { StoreMemberProtocol } from '../../store/member/index.js'
import type { StoreRef } from '../../store/storage/index.js'
import { isFailing, kindsOf, type Run, type RunListener, type RunResult, type RunViolation } from '../run.js'
import type { Running } from '../store/client.js'
import type { ChaosMachine, ClusterCast } from './cast.js'
import { clusterGuarantees, podFacts } from './check.js'
import { missingOf } from './convergence.js'
import { clusterDefiner } from './definer.js'
import type { ClusterEventName } from './events.js'
import { clusterEvictor } from './evictor.js'
import { ClusterFaults } from './faults.js'
import { ClusterHistory } from './history.js'
import { Holder } from './holder.js'
import { checkHistory } from './invariants/index.js'
import { type KindOfUser, kindOfUser, lawsMissing } from './laws.js'
import { managedKinds } from './managed/index.js'
import type { ClusterRunPlan } from './plan.js'
import { apiTimeoutMs, readState } from './state.js'
import { clusterUser } from './user.js'
import { tierLabel, tiers } from './user-objects.js'
import { UserScript } from './user-script.js'
import { WatchScript } from './watch-script.js'
import { clusterWatcher } from './watcher.js'

const startLimitMs = 30_000
const pollMs = 500
const quietMs = 1_000
const onItsWayMs = 100
const catchUpMs = 10_000 // The time that a watcher needs to notice a silently dropped stream and to catch up.
const holdersCatchUpMs = 30_000 // Informers need longer to catch up than watchers, because their idle timeout is longer.
const namespace = 'default'
const elsewhere = 'kube-public'
const watchSecondsMax = 15
/** The resources whose stored versions are all compared with the responses that clients received. */
const compared = ['configmaps', 'deployments', 'services', 'pods', 'customresourcedefinitions', 'resourcequotas', 'clusterroles']

export class ClusterRun {
  readonly #plan: ClusterRunPlan
  readonly #world: World
  readonly #userRandom: Random
  readonly #watcherRandom: Random
  readonly #apiservers: readonly ApiRef[]
  readonly #stores: readonly string[]
  readonly #history: ClusterHistory
  readonly #running: Running
  readonly #recorder: ApiRecorder
  readonly #usersDone: (() => boolean)[] = []
  readonly #watchers: WatchScript[] = []
  readonly #holders: readonly Holder[]
  readonly #faults: ClusterFaults
  readonly #kinds: readonly KindOfUser[]
  readonly #nemesis: Nemesis
  readonly #leaders: LeaderFact[] = []
  readonly #violations: RunViolation[] = []
  readonly #counts = new Map<ClusterEventName, number>()
  readonly #decayed = new Set<string>() // The machines whose disks a fault has corrupted.
  #managers = 0 // How many times a controller-manager became the leader.
  /** The revision at which each controller first ended. The key '' stands for a failover of the whole controller-manager. */
  readonly #firstLives = new Map<string, number>()
  readonly #inDoubt = new Map<string, number>() // The number of pod creations with an unknown outcome, per ReplicaSet.

  constructor(plan: ClusterRunPlan, cast: ClusterCast, listener: RunListener = {}) {
    this.#plan = plan
    this.#kinds = Array.from({ length: plan.users }, (_, at) => kindOfUser(`user-${at}`))
    const random = seededRandom(plan.seed ^ 0x63686173)
    this.#userRandom = seededRandom(forkSeed(random))
    this.#watcherRandom = seededRandom(forkSeed(random))
    this.#running = { stopping: false, operationsLeft: plan.operationsMax }
    this.#world = new World({
      seed: plan.seed,
      ports: clusterPorts(cast.resources),
      disk: { syncUs: plan.syncUs },
      handover: cast,
      onlooker: listener.onlooker
    })
    this.#recorder = new ApiRecorder({
      nowUs: () => this.#world.timeline.nowUs,
      written: [`configmaps/${namespace}/`],
      lived: ['deployments', 'services'].map(resource => `${resource}/${namespace}/`)
    })
    this.#world.onLog(record => this.#heard(record))
    if (listener.logged !== undefined) this.#world.onLog(listener.logged)
    const machines = cast.plan(plan.shape)
    const called = (actor: string): string[] =>
      machines.flatMap(({ children }) => children.filter(child => child.actor === actor).map(({ address }) => address))
    this.#apiservers = called('apiserver') as unknown as ApiRef[]
    this.#stores = called('store')
    this.#history = new ClusterHistory(this.#stores as unknown as StoreRef[])
    this.#holders = plan.holds ? [new Holder(resources.pods), new Holder(resources.configMaps)] : []
    for (const machine of machines) this.#start(machine, cast)
    const names = machines.map(({ name }) => name).filter(name => name !== rootMachine)
    const log = new InjectionLog(plan.strikes)
    this.#faults = new ClusterFaults(this.#world, plan, seededRandom(forkSeed(random)), log)
    this.#nemesis = new Nemesis(this.#world, {
      log,
      seed: forkSeed(random),
      troubles: plan.troubles,
      kindsMin: plan.troubles.length,
      machines: () => names,
      everyMs: plan.troubleEveryMs,
      corruptible: plan.corruptible,
      lastsMsMax: 8_000
    })
  }

  /** Starts the supervisor of one machine. It runs on the root machine, which stands for the main thread and gets no faults. */
  #start({ name, children }: ChaosMachine, cast: ClusterCast): void {
    const { args } = this.#plan
    const own = children.map(child => ({ ...child, args: { ...(child.args as object), ...args[child.actor], ...args[child.address] } }))
    this.#world.start(`${rootMachine}/${name}`, cast.supervisor, { children: own }, `${rootMachine}/main`)
  }

  run(): Run {
    const { plan, world } = { plan: this.#plan, world: this.#world }
    world.newClient(`${rootMachine}/historian`).run(() => this.#history.follow())
    this.#converge('the cluster does not start', startLimitMs, clusterGuarantees.convergence)
    this.#startUsers()
    this.#startWatchers()
    this.#startHolders()
    this.#startEvictors()
    this.#startDefiner()
    this.#faults.start()
    this.#nemesis.rage(Math.max(0, plan.forMs - plan.calmMs - world.nowMs))
    this.#faults.stop()
    this.#running.stopping = true
    const majority = this.#healMajority()
    const healedMs = world.nowMs
    this.#nemesis.heal()
    this.#awaitUsers()
    const converged = majority && this.#converge('not in the desired state', plan.recoveryMs, clusterGuarantees.convergence)
    const recoveredMs = world.nowMs - healedMs
    const endMs = Math.max(plan.forMs, world.nowMs + quietMs, healedMs + catchUpMs)
    world.run(endMs - onItsWayMs)
    const told = this.#history.lastChangeOf(compared)
    world.run(endMs)
    const states = this.#states()
    this.#checkHolders(converged)
    this.#awaitTelling(told)
    this.#violations.push(...checkCluster({ leaders: this.#leaders, states }))
    const result = this.#result(converged, recoveredMs)
    const strikes = isFailing(result) ? this.#nemesis.log.injected : []
    return { result: { ...result, strikes }, history: undefined, api: this.#recorder, isQuiet: converged, compactsByItself: false }
  }

  /** Extends the run briefly if a last-moment change, such as a Job's retry, may not have reached the watchers yet. */
  #awaitTelling(told: number): void {
    const untilMs = this.#world.nowMs + quietMs
    for (let last = told; last !== this.#history.lastChangeOf(compared) && this.#world.nowMs < untilMs; ) {
      last = this.#history.lastChangeOf(compared)
      this.#world.run(this.#world.nowMs + onItsWayMs)
    }
  }

  /**
   * In some seeds, heals all but a minority of the stores, and checks that the cluster converges. The first machine is
   * always healed, because it may run the only instance of the other control plane components.
   */
  #healMajority(): boolean {
    const { stranded, strandedFirst, recoveryMs } = this.#plan
    const machines = this.#stores.slice(1).map(store => machineOf(store))
    const rest = [...machines.slice(strandedFirst - 1), ...machines.slice(0, strandedFirst - 1)]
    // Corrupted stores are the first to stay faulty, because they can recover only if the other members form a majority
    // (docs/reference/store.md).
    const order = [...rest.filter(name => this.#decayed.has(name)), ...rest.filter(name => !this.#decayed.has(name))]
    if (stranded === 0 || this.#nemesis.heal(order.slice(0, stranded)).length === 0) return true
    this.#count('minority left behind')
    this.#awaitUsers()
    return this.#converge('not in the desired state', recoveryMs, clusterGuarantees.majority)
  }

  #awaitUsers(): void {
    this.#world.runUntil(() => this.#usersDone.every(done => done()), this.#world.nowMs + this.#plan.timeoutMs + quietMs)
  }

  #result(converged: boolean, recoveredMs: number): RunResult {
    const { operations } = this.#recorder
    const writes = operations.filter(({ verb }) => verb !== 'get' && verb !== 'list')
    const pods = podFacts(this.#history)
    const firstLifeOf = (controller: string): number =>
      Math.min(...['', controller].map(name => this.#firstLives.get(name) ?? Number.POSITIVE_INFINITY))
    this.#violations.push(...checkHistory(this.#history, { firstLifeOf, inDoubt: this.#inDoubt }))
    const read = [...compared, ...this.#kinds.map(({ resource }) => resource.plural)]
    this.#recorder.store = { resources: new Set(read), changes: [...this.#history.apiChanges(read, this.#recorder)] }
    this.#violations.push(...checkApi(this.#recorder, converged))
    for (const { resumed, relisted } of this.#watchers) {
      this.#count('watch resumed', resumed)
      this.#count('watch relisted', relisted)
    }
    const inDoubt = writes.filter(isInDoubt).length
    this.#count('indefinite write', inDoubt)
    this.#count('election', Math.max(0, this.#leaders.length - 1))
    this.#count('eviction', pods.evictions)
    this.#count('controller failover', Math.max(0, this.#managers - 1))
    const members = this.#stores.length
    this.#count(`${members} store${members === 1 ? '' : 's'}` as ClusterEventName)
    return {
      seed: this.#plan.seed,
      members,
      violations: this.#violations,
      unknown: undefined,
      events: Object.fromEntries(this.#counts),
      troubles: [...this.#plan.journey, ...this.#plan.troubles],
      inflicted: kindsOf(this.#nemesis.log.injected),
      strikes: [],
      clients: this.#plan.users,
      watchers: this.#watchers.length,
      operations: operations.length,
      acknowledged: writes.filter(({ outcome }) => outcome !== undefined && outcome.kind !== 'failed').length,
      inDoubt,
      revisionLast: this.#history.revision,
      podsMax: pods.podsMax,
      recoveredMs,
      virtualMs: this.#world.nowMs,
      envelopes: this.#world.timeline.happened,
      traceHash: this.#world.trace.hash
    }
  }

  // Clients --------------------------------------------------------------------------------------------

  #startUsers(): void {
    for (let at = 0; at < this.#plan.users; at++) {
      const name = `user-${at}`
      const { deploymentsMax, replicasMin, replicasMax, mix } = this.#plan
      const kept = managedKinds.filter(one => this.#plan.kept.includes(one.name))
      const random = seededRandom(forkSeed(this.#userRandom))
      const options = { name, namespace, random, recorder: this.#recorder, deploymentsMax, replicasMin, replicasMax, mix, kept, elsewhere }
      const script = new UserScript(options)
      const ownRandom = seededRandom(forkSeed(this.#userRandom))
      const actor = this.#world.newClient(`${rootMachine}/${name}`)
      const pending = actor.run(ctx => clusterUser(script, this.#clientOf(ctx), this.#plan, ownRandom, this.#running))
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
    for (const start of watched.slice(0, this.#plan.watchersMax)) start()
  }

  #startWatcher(what: string, resource: Resource, within?: string, selector?: Readonly<Record<string, string>>): void {
    const client = `watcher-of-${what}`
    const random = seededRandom(forkSeed(this.#watcherRandom))
    const options = { client, resource, namespace: within, selector, random, recorder: this.#recorder }
    const script = new WatchScript({ ...options, timeoutSecondsMax: watchSecondsMax })
    this.#watchers.push(script)
    this.#world.newClient(`${rootMachine}/${client}`).run(ctx => clusterWatcher(script, this.#clientOf(ctx)))
  }

  #startHolders(): void {
    if (this.#holders.length === 0) return
    this.#world.newClient(`${rootMachine}/holder`).perform(ctx => {
      const client = this.#clientOf(ctx)
      for (const holder of this.#holders) holder.start(ctx, client)
    })
  }

  /** Starts evictors if the users create PodDisruptionBudgets. There are two, because budgets must hold under concurrent evictions. */
  #startEvictors(): void {
    const { seed, evictEveryMs, mix } = this.#plan
    if (evictEveryMs === 0 || (mix.managed ?? 0) === 0) return
    for (const at of [0, 1]) {
      const random = seededRandom(seed ^ (0x45766963 + at))
      const actor = this.#world.newClient(`${rootMachine}/evictor-${at}`)
      actor.run(ctx => clusterEvictor(this.#clientOf(ctx), namespace, evictEveryMs, random, this.#running))
    }
  }

  #startDefiner(): void {
    if (!this.#plan.defines) return
    const random = seededRandom(this.#plan.seed ^ 0x53706172)
    const actor = this.#world.newClient(`${rootMachine}/definer`)
    const pending = actor.run(ctx => clusterDefiner(this.#clientOf(ctx), elsewhere, random, this.#running))
    this.#usersDone.push(() => pending.done)
  }

  #clientOf(ctx: ConstructorParameters<typeof ApiClient>[0]): ApiClient {
    return new ApiClient(ctx, { apiservers: this.#apiservers, attemptTimeoutMs: this.#plan.timeoutMs })
  }

  // Log events -----------------------------------------------------------------------------------------

  #heard({ atUs, address, event, fields }: LogRecord): void {
    switch (event) {
      case 'became leader':
        this.#faults.leader = address
        return void this.#leaders.push({ term: Number(fields.term), member: address, atUs })
      case 'snapshot installed':
        return this.#count('follower snapshot')
      case 'torn tail cut':
        return this.#count('torn tail')
      case 'corruptDisk':
        return void this.#decayed.add(String(fields.machine))
      case 'log damaged':
      case 'snapshot damaged':
        // Damage without an injected corruption means that the store damaged its own files. Report it here, because a
        // rejoin would repair and hide it.
        if (!this.#decayed.has(machineOf(address)))
          this.#violate(guarantees.noDamage, `${address} at ${atUs} us: ${JSON.stringify(fields)}`)
        return this.#count('damaged log')
      case 'rejoined':
        return this.#count('rejoin')
      case 'crashMachine':
        return this.#count('machine lost')
      case 'started leading':
        if (this.#managers++ > 0) this.#endFirstLife('')
        return
      case 'controller ended':
        this.#endFirstLife(String(fields.controller))
        return this.#count('controller failover')
      case 'creation in doubt':
        return void this.#inDoubt.set(String(fields.owner), (this.#inDoubt.get(String(fields.owner)) ?? 0) + 1)
      case 'failed':
      case 'gave up':
      case 'request failed':
        return this.#violate(clusterGuarantees.noFailure, `${address} at ${atUs} us: ${event} ${JSON.stringify(fields)}`)
      default:
    }
  }

  #endFirstLife(controller: string): void {
    if (!this.#firstLives.has(controller)) this.#firstLives.set(controller, this.#history.revision)
  }

  #count(event: ClusterEventName, by = 1): void {
    this.#counts.set(event, (this.#counts.get(event) ?? 0) + by)
  }

  #violate(guarantee: string, excerpt: string): void {
    if (this.#violations.length < 20) this.#violations.push({ guarantee, excerpt })
  }

  // Liveness -------------------------------------------------------------------------------------------

  /** Runs until the cluster reaches its desired state. Records a violation and returns false if that takes longer than `withinMs`. */
  #converge(what: string, withinMs: number, guarantee: string): boolean {
    const limitMs = this.#world.nowMs + withinMs
    for (;;) {
      const missing = this.#missing()
      if (missing.length === 0) return true
      if (this.#world.nowMs >= limitMs) {
        this.#violate(guarantee, `${what} after ${withinMs} ms:\n${firstLines(missing, 20).join('\n')}`)
        return false
      }
      this.#world.run(this.#world.nowMs + pollMs)
    }
  }

  #missing(): string[] {
    const pending = this.#world.client.run(ctx => readState(this.#clientOf(ctx), namespace, this.#kinds, this.#history))
    this.#world.runUntil(() => pending.done, this.#world.nowMs + 8 * apiTimeoutMs)
    if (pending.value === undefined) return ['no answer']
    if (typeof pending.value === 'string') return [pending.value]
    const missing = [...missingOf(pending.value, this.#plan.shape.nodes), ...lawsMissing(pending.value)]
    if (this.#history.revision === 0) missing.push('no history')
    return missing
  }

  #checkHolders(converged: boolean): void {
    const limitMs = this.#world.nowMs + holdersCatchUpMs
    const differences = (): string[] => this.#holders.flatMap(holder => holder.differences(this.#history.newest(holder.resource.plural)))
    while (converged && differences().length > 0 && this.#world.nowMs < limitMs) this.#world.run(this.#world.nowMs + pollMs)
    const differs = converged ? differences() : []
    if (differs.length > 0) this.#violate(clusterGuarantees.held, firstLines(differs, 20).join('\n'))
    for (const { wrong } of this.#holders) if (wrong.length > 0) this.#violate(clusterGuarantees.told, firstLines(wrong, 5).join('\n'))
  }

  /** Returns each store member's revision and hash, once all members agree or the time limit expires. */
  #states(): MemberState[] {
    const limitMs = this.#world.nowMs + 5_000
    for (;;) {
      const states = this.#stores.flatMap(member => {
        const answer = this.#world.client.call(member as Ref<StoreMemberProtocol>, quietMs, 'hash', { revision: 0 })
        if (answer.ok) return [{ member, ...answer.value }]
        if (this.#world.nowMs >= limitMs)
          this.#violate(clusterGuarantees.convergence, `${member} did not return its hash: ${answer.error.detail}`)
        return []
      })
      const agree = states.length === this.#stores.length && checkCluster({ leaders: [], states }).length === 0
      const caughtUp = agree && this.#history.revision >= (states[0]?.revision ?? 0)
      if (caughtUp || this.#world.nowMs >= limitMs) return states
      this.#world.run(this.#world.nowMs + pollMs)
    }
  }
}
