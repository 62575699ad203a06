// A fake cluster topology, and a host that only records what it is asked to do.

import {
  type ComponentInfo,
  emptyConditions,
  type FaultConditions,
  type FaultHost,
  type FaultSteps,
  type FaultTopology,
  type HostAction,
  type Injected,
  Injector,
  type PodInfo
} from '../../../lib/faults/index.js'

const component = (address: string, overrides: Partial<ComponentInfo> = {}): ComponentInfo => ({
  address,
  role: address.split('/')[1],
  thread: address,
  state: 'running',
  ...(overrides.leads !== undefined && { isElected: overrides.leads }),
  ...overrides
})

const controller = (machine: string, name: string, overrides: Partial<ComponentInfo>): ComponentInfo =>
  component(`${machine}/${name}`, {
    thread: `${machine}/controller-manager`,
    manager: `${machine}/controller-manager`,
    ...overrides
  })

const pod = (namespace: string, name: string, labels: Record<string, string>): PodInfo => ({
  namespace,
  name,
  uid: name,
  node: 'worker-1',
  labels,
  containers: [{ name: 'c', probes: [], isInit: false, isRunning: true }]
})

export const topology: FaultTopology = {
  machines: [
    ...[0, 1, 2].map(index => ({ name: `control-${index}`, isNode: false })),
    ...['a', 'b', 'a', 'b'].map((zone, index) => ({ name: `worker-${index + 1}`, isNode: true, zone }))
  ],
  parts: [
    ...[0, 1, 2].map(index => component(`control-${index}/store`, { leads: index === 1 })),
    ...[0, 1].flatMap(index => [
      component(`control-${index}/apiserver`),
      component(`control-${index}/scheduler`, { leads: index === 1 }),
      component(`control-${index}/controller-manager`, { leads: index === 0 }),
      controller(`control-${index}`, 'deployment-controller', { leads: index === 0, state: 'not started' }),
      controller(`control-${index}`, 'job-controller', {
        leads: index === 0,
        state: index === 0 ? 'running' : 'not started'
      })
    ]),
    ...[1, 2, 3, 4].map(index => component(`worker-${index}/kubelet`, index === 4 ? { state: 'down' } : {})),
    component('root/fabric')
  ],
  pods: [
    pod('default', 'web-0', { app: 'web' }),
    pod('default', 'web-1', { app: 'web', 'example.com/tier': 'front' }),
    pod('shop', 'db-0', { app: 'db' })
  ]
}

export function runSync<T>(steps: FaultSteps<T>): T {
  let step = steps.next()
  while (step.done !== true) step = steps.next(step.value)
  return step.value
}

export class RecordingHost implements FaultHost {
  readonly injector = new Injector(this)
  readonly performed: HostAction[] = []
  conditions: FaultConditions = emptyConditions()
  currentTopology = topology
  #nowMs = 0
  #timers: { atMs: number; steps: () => FaultSteps<void> }[] = []

  inject(fault: unknown): Injected {
    return runSync(this.injector.inject(fault))
  }

  get ids(): string[] {
    return this.injector.activeFaults.map(({ id }) => id)
  }

  advance(ms: number): void {
    this.#nowMs += ms
    const due = this.#timers.filter(({ atMs }) => atMs <= this.#nowMs)
    this.#timers = this.#timers.filter(timer => !due.includes(timer))
    for (const { steps } of due) runSync(steps())
  }

  nowMs(): number {
    return this.#nowMs
  }

  after(delayMs: number, steps: () => FaultSteps<void>): () => void {
    const timer = { atMs: this.#nowMs + delayMs, steps }
    this.#timers.push(timer)
    return () => {
      this.#timers = this.#timers.filter(other => other !== timer)
    }
  }

  topology(): FaultTopology {
    return this.currentTopology
  }

  rejectionOf(action: HostAction): string | undefined {
    return action.act === 'pause' && action.target === 'root/fabric' ? `${action.target} cannot be paused` : undefined
  }

  prepare(): void {}

  perform(action: HostAction): string {
    this.performed.push(action)
    return action.act
  }

  applyConditions(conditions: FaultConditions): void {
    this.conditions = conditions
  }

  hitCounts(): Record<string, never> {
    return {}
  }
}
