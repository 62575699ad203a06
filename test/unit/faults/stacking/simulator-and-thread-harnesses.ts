// Runs probes under an injector, in the simulator and on threads. On both hosts, the test controls the time of faults.

import { setTimeout as sleep } from 'node:timers/promises'
import { type FaultSteps, Injector } from '../../../../lib/faults/index.js'
import { SimulatedCluster } from '../../../../lib/faults/sim/index.js'
import { runSteps, ThreadsHost } from '../../../../lib/faults/threads/index.js'
import { ClusterRuntime } from '../../../../lib/hosts/threads/index.js'
import { machineOf, type Outcome, type Ref } from '../../../../lib/runtime/actor/index.js'
import type { Bundle } from '../../runtime/threads/bundle.js'
import { policy, supervisor } from './actor-catalog.js'
import type { ActorPlacement } from './model.js'

export interface StackingHost {
  readonly actors: readonly ActorPlacement[]
  readonly isSimulated: boolean
  /** Rejects if the fault is rejected. */
  inject(fault: object): Promise<unknown>
  /** Advances to the given time, and ends the faults that have expired. */
  advanceTo(ms: number): Promise<void>
  ask(address: string, timeoutMs: number, type: string, body?: unknown): Promise<Outcome<unknown>>
  sleep(ms: number): Promise<void>
  /** The current time, on a clock that no fault affects. */
  nowMs(): number
  stop(): Promise<void>
}

const baseActors: readonly ActorPlacement[] = [
  { address: 'a/one', thread: 'a/one' },
  { address: 'a/two', thread: 'a/two' },
  { address: 'b/one', thread: 'b/main' },
  { address: 'b/two', thread: 'b/main' }
]

function machinesOf(actors: readonly ActorPlacement[]) {
  const children = actors.map(placed => ({ ...placed, actor: 'probe', args: undefined }))
  const names = [...new Set(actors.map(({ address }) => machineOf(address)))]
  return names.map(name => ({
    name,
    hasDisk: true,
    children: children.filter(({ address }) => machineOf(address) === name)
  }))
}

export function simulatedHost(seed: number): StackingHost {
  const actors = [...baseActors, { address: 'c/one', thread: 'c/one' }]
  const cast = {
    supervisor,
    policy,
    machines: machinesOf(actors),
    resources: new Map(),
    sendsDatagrams: true as const,
    controllersOf: () => ({ ok: true })
  }
  const cluster = new SimulatedCluster({ cast, seed })
  const { world } = cluster
  return {
    actors,
    isSimulated: true,
    async inject(fault) {
      const { value } = cluster.inject(fault)
      if (value?.ok !== true) throw new Error(value?.text)
    },
    advanceTo: async ms => world.run(ms),
    ask: async (address, timeoutMs, type, body) => world.client.call(address as Ref<any>, timeoutMs, type, body),
    sleep: async ms => world.run(world.nowMs + ms),
    nowMs: () => world.cluster.readAt(world.timeline.nowUs),
    stop: async () => undefined
  }
}

class SteppedHost extends ThreadsHost {
  passedMs = 0
  readonly timers = new Set<{ readonly dueMs: number; readonly steps: () => FaultSteps<unknown> }>()

  override after(delayMs: number, steps: () => FaultSteps<unknown>): () => void {
    const timer = { dueMs: this.passedMs + delayMs, steps }
    this.timers.add(timer)
    return () => void this.timers.delete(timer)
  }
}

/** Two machines also share a thread here, as the nodes of a large cluster do. */
export async function threadsHost(bundle: Bundle): Promise<StackingHost> {
  const actors = [
    ...baseActors,
    { address: 'c/one', thread: 'root/shared' },
    { address: 'd/one', thread: 'root/shared' }
  ]
  const machines = machinesOf(actors)
  const runtime = await ClusterRuntime.start(bundle)
  for (const { name, children } of machines)
    await runtime.startActor(`root/${name}`, 'supervisor', { children, policy })
  const components = machines.flatMap(({ children }) => children)
  const host = new SteppedHost({
    runtime,
    machines: machines.map(({ name }) => name),
    components,
    supervisorOf: name => `root/${name}`
  })
  const injector = new Injector(host)
  return {
    actors,
    isSimulated: false,
    inject: fault => runSteps(injector.inject(fault)),
    async advanceTo(ms) {
      host.passedMs = ms
      await Promise.all(
        [...host.timers]
          .filter(timer => timer.dueMs <= ms && host.timers.delete(timer))
          .map(({ steps }) => runSteps(steps()))
      )
    },
    ask: (address, timeoutMs, type, body) => runtime.call(address as Ref<any>, timeoutMs, type, body),
    sleep,
    nowMs: () => runtime.clock.nowMs(),
    async stop() {
      host.stop()
      await runtime.stop()
    }
  }
}
