// The cores of a shim's machine. Its containers' calls and probes wait for them, and so do their starts and exits.
//
// A container that gets no call costs no message and no timer.

import type { CpuSettings } from '../../kubernetes/container-environment/index.js'
import type { ContainerReport, CpuUsage, ProbeTurn, UsageQuery } from '../../kubernetes/kubelet/index.js'
import {
  type ActorFacts,
  type Context,
  type Flow,
  machineOf,
  type Ref,
  sleep,
  unnoticedWorkMs
} from '../../runtime/actor/index.js'
import { chanceWaitMs, type QueueState, synResendMs, synTriesWithin, workTimeMs } from './call-queue.js'
import type { Cgroup } from './cgroup.js'
import { ContainerCalls } from './container-calls.js'
import { type CpuModelOptions, NodeCpu } from './node-cpu.js'
import { type ContainerIdentity, Overloads } from './overloads.js'
import type { CallOffer, CpuEvents, CpuService, OfferedCalls, OfferReply } from './protocol.js'
import { RuntimeWork } from './runtime-work.js'

/** A call that waits looks this often whether its container has become faster or slower. */
const recheckMs = 250
const overloadCheckMs = 1_000

export class MachineCpu {
  readonly runtime: RuntimeWork
  readonly #ctx: Context<unknown>
  readonly #show: (facts: ActorFacts) => void
  readonly #node: NodeCpu
  readonly #overloads: Overloads
  readonly #running = new Map<string, ContainerCalls>()
  #isWatching = false

  /** `show` receives the facts about overloaded containers. */
  constructor(ctx: Context<unknown>, options: CpuModelOptions, show: (facts: ActorFacts) => void) {
    this.#ctx = ctx
    this.#show = show
    this.#node = new NodeCpu(ctx, options)
    this.runtime = new RuntimeWork(this.#node, options)
    this.#overloads = new Overloads(ctx)
  }

  // Containers

  /** Removes the container, and waits until the runtime has ended it, and with a pod's last one its sandbox. */
  awaitExit({ id, pod }: ContainerIdentity): Flow<void> {
    this.remove(id)
    const isLast = !this.#running.values().some(({ identity }) => identity.pod.uid === pod.uid)
    return this.runtime.awaitStop(isLast)
  }

  add(identity: ContainerIdentity, settings: CpuSettings): void {
    this.#running.set(identity.id, new ContainerCalls(identity, settings))
    if (settings.steadyCores > 0) this.change(identity.id, { settings })
  }

  change(id: string, fields: Partial<Pick<Cgroup, 'settings' | 'isPaused' | 'programCores'>>): void {
    const cgroup = this.#running.get(id)?.cgroup
    if (cgroup !== undefined) this.#node.change(cgroup, () => Object.assign(cgroup, fields))
  }

  /** The calls in the container's queue are lost. */
  remove(id: string): void {
    const container = this.#running.get(id)
    if (container === undefined) return
    this.#node.remove(container.cgroup)
    this.#running.delete(id)
    this.#overloads.forget(id)
  }

  markIfCalled(report: ContainerReport): ContainerReport {
    return this.#running.get(report.config.id)?.isCalled === true ? { ...report, isCalled: true } : report
  }

  measure({ period, periodsById }: UsageQuery): CpuUsage {
    this.#node.catchUp()
    const usageOf = (cgroup: Cgroup, { fromMs, untilMs } = period) => ({
      cores: cgroup.usage.coresDuring(fromMs, untilMs),
      seconds: cgroup.usage.totalMs / 1000,
      steadyShare: this.#node.steadyShareOf(cgroup)
    })
    const busy = this.#running.values().filter(({ isCalled, cgroup }) => isCalled || cgroup.programCores > 0)
    return {
      runtime: usageOf(this.runtime.cgroup),
      containers: Object.fromEntries(
        busy.map(({ identity, cgroup }) => [identity.id, usageOf(cgroup, periodsById[identity.id])])
      )
    }
  }

  // Calls

  /** `id` is that of the container which listens for the calls, if one does. */
  offer(id: string | undefined, offer: CallOffer, { callsPerSecond, lateCalls }: OfferedCalls): OfferReply {
    const { flood, sinceMs, forMs, timeoutMs, losses } = offer
    const container = id === undefined ? undefined : this.#calledContainer(id)
    if (container === undefined) return 'refused'
    const flow = { callsPerSecond, untilMs: this.#ctx.nowMs + forMs, synTries: synTriesWithin(timeoutMs) }
    const { cgroup } = container
    if (lateCalls > 0) this.#node.enqueue(cgroup, lateCalls * cgroup.settings.callMs)
    const queue = this.#node.setFlow(cgroup, flood, flow, sinceMs)
    container.losses = losses
    this.#checkOverload(container)
    return { id: container.identity.id, queue }
  }

  *serveCall(id: string): Flow<boolean> {
    const container = this.#calledContainer(id)
    if (container === undefined) return false
    container.count(this.#ctx.nowMs)
    yield* this.#connect(container, Number.POSITIVE_INFINITY)
    yield* this.#awaitWork(container, container.cgroup.settings.callMs, Number.POSITIVE_INFINITY)
    return this.#running.has(id)
  }

  *awaitTurn({ id, timeoutMs, isDial }: Parameters<CpuService['awaitTurn']>[0]): Flow<ProbeTurn> {
    const container = this.#running.get(id)
    if (container === undefined) return {}
    const deadlineMs = this.#ctx.nowMs + timeoutMs
    const isConnected = yield* this.#connect(container, deadlineMs)
    if (isConnected && (isDial || (yield* this.#awaitWork(container, 0, deadlineMs)))) return {}
    const load = container.loadAt(this.#ctx.nowMs, this.#node.queueOf(container.cgroup))
    return { overload: this.#overloads.explain(id, load) }
  }

  #calledContainer(id: string): ContainerCalls | undefined {
    const container = this.#running.get(id)
    if (container?.isCalled !== false) return container
    container.isCalled = true
    this.#ctx.tell(`${machineOf(this.#ctx.self)}/kubelet` as Ref<CpuEvents>, 'containerCalled', { id })
    return container
  }

  /** Waits for room in the queue. Returns false at the deadline. */
  *#connect(container: ContainerCalls, deadlineMs: number): Flow<boolean> {
    for (let waitMs = synResendMs; this.#running.has(container.identity.id); waitMs *= 2) {
      this.#node.catchUp()
      if (!container.cgroup.isFull) break
      if (this.#ctx.random() >= container.dropChance(this.#node.queueOf(container.cgroup))) break
      if (!(yield* this.#sleepWithin(waitMs, deadlineMs))) return false
    }
    return true
  }

  /** Queues the work, and waits until it is done or the container exits. Returns false at the deadline. */
  *#awaitWork(container: ContainerCalls, workMs: number, deadlineMs: number): Flow<boolean> {
    const { cgroup, identity } = container
    const doneAtMs = this.#node.enqueue(cgroup, workMs)
    let queue = this.#checkOverload(container)
    const chanceMs = cgroup.flows.size === 0 ? 0 : chanceWaitMs(queue, this.#ctx.random())
    const earliestMs = this.#ctx.nowMs + Math.min(workMs, queue.callMs) + chanceMs
    while (this.#running.has(identity.id)) {
      const leftMs = Math.min(queue.backlogMs, doneAtMs - queue.servedMs)
      const waitMs = Math.max(workTimeMs(queue, leftMs), earliestMs - this.#ctx.nowMs)
      if (waitMs <= unnoticedWorkMs) break
      if (!(yield* this.#sleepWithin(Math.min(waitMs, recheckMs), deadlineMs))) return false
      queue = this.#node.queueOf(cgroup)
    }
    return true
  }

  *#sleepWithin(waitMs: number, deadlineMs: number): Flow<boolean> {
    const leftMs = deadlineMs - this.#ctx.nowMs
    yield* sleep('monotonic', Math.max(0, Math.min(waitMs, leftMs)))
    return waitMs + unnoticedWorkMs < leftMs
  }

  // Overloads

  #checkOverload(container: ContainerCalls): QueueState {
    const queue = this.#node.queueOf(container.cgroup)
    this.#overloads.update(container.identity, container.loadAt(this.#ctx.nowMs, queue))
    if (!this.#isWatching && !this.#overloads.isEmpty) this.#ctx.run(this.#watchOverloads())
    return queue
  }

  /** Publishes the overloads until the last has ended, which it can without any further call. */
  *#watchOverloads(): Flow<void> {
    this.#isWatching = true
    while (!this.#overloads.isEmpty) {
      this.#show(this.#overloads.facts)
      yield* sleep('monotonic', overloadCheckMs)
      for (const id of this.#overloads.ids) this.#checkOverload(this.#running.get(id) as ContainerCalls)
    }
    this.#show({})
    this.#isWatching = false
  }
}

type Request<Name extends keyof CpuService> = Parameters<CpuService[Name]>[0]
type Holder = { readonly cpu: MachineCpu }

/** The handlers of `CpuService`, for a shim whose state has the machine's cores. */
export const cpuHandlers = {
  configureCpu: (_ctx: unknown, { cpu }: Holder, { id, settings }: Request<'configureCpu'>) =>
    cpu.change(id, { settings }),
  serveCall: (_ctx: unknown, { cpu }: Holder, { id }: Request<'serveCall'>) => cpu.serveCall(id),
  awaitTurn: (_ctx: unknown, { cpu }: Holder, probe: Request<'awaitTurn'>) => cpu.awaitTurn(probe),
  measureCpu: (_ctx: unknown, { cpu }: Holder, query: Request<'measureCpu'>) => cpu.measure(query)
}
