// A fake cluster topology, and a host that only records what it is asked to do.

import {
  type Act,
  type Conditions,
  type FaultHost,
  type Injected,
  Injector,
  noConditions,
  type PartInfo,
  type PodInfo,
  type Steps,
  type Topology
} from '../../lib/faults/index.js'

const part = (address: string, more: Partial<PartInfo> = {}): PartInfo => ({
  address,
  role: address.split('/')[1],
  thread: address,
  state: 'running',
  ...more
})

const controller = (machine: string, name: string, more: Partial<PartInfo>): PartInfo =>
  part(`${machine}/${name}`, { thread: `${machine}/controller-manager`, manager: `${machine}/controller-manager`, ...more })

const pod = (namespace: string, name: string, labels: Record<string, string>): PodInfo => ({
  namespace,
  name,
  uid: name,
  node: 'worker-1',
  labels,
  containers: [{ name: 'c', probes: [], isInit: false, isRunning: true }]
})

export const topology: Topology = {
  machines: [
    ...[0, 1, 2].map(at => ({ name: `control-${at}`, isNode: false })),
    ...['a', 'b', 'a', 'b'].map((zone, at) => ({ name: `worker-${at + 1}`, isNode: true, zone }))
  ],
  parts: [
    ...[0, 1, 2].map(at => part(`control-${at}/store`, { leads: at === 1 })),
    ...[0, 1].flatMap(at => [
      part(`control-${at}/apiserver`),
      part(`control-${at}/scheduler`, { leads: at === 1 }),
      part(`control-${at}/controller-manager`, { leads: at === 0 }),
      controller(`control-${at}`, 'deployment-controller', { leads: at === 0, state: 'not started' }),
      controller(`control-${at}`, 'job-controller', { leads: at === 0, state: at === 0 ? 'running' : 'not started' })
    ]),
    ...[1, 2, 3, 4].map(at => part(`worker-${at}/kubelet`, at === 4 ? { state: 'down' } : {})),
    part('root/fabric')
  ],
  pods: [
    pod('default', 'web-0', { app: 'web' }),
    pod('default', 'web-1', { app: 'web', 'example.com/tier': 'front' }),
    pod('shop', 'db-0', { app: 'db' })
  ]
}

export function atOnce<T>(steps: Steps<T>): T {
  let step = steps.next()
  while (step.done !== true) step = steps.next(step.value)
  return step.value
}

export class NotingHost implements FaultHost {
  readonly injector = new Injector(this)
  readonly performed: Act[] = []
  conditions: Conditions = noConditions()
  seen = topology
  #nowMs = 0
  #timers: { atMs: number; steps: () => Steps<void> }[] = []

  inject(fault: unknown): Injected {
    return atOnce(this.injector.inject(fault))
  }

  get ids(): string[] {
    return this.injector.inForce.map(({ id }) => id)
  }

  pass(ms: number): void {
    this.#nowMs += ms
    const due = this.#timers.filter(({ atMs }) => atMs <= this.#nowMs)
    this.#timers = this.#timers.filter(timer => !due.includes(timer))
    for (const { steps } of due) atOnce(steps())
  }

  nowMs(): number {
    return this.#nowMs
  }

  after(delayMs: number, steps: () => Steps<void>): () => void {
    const timer = { atMs: this.#nowMs + delayMs, steps }
    this.#timers.push(timer)
    return () => {
      this.#timers = this.#timers.filter(one => one !== timer)
    }
  }

  topology(): Topology {
    return this.seen
  }

  refusalOf(act: Act): string | undefined {
    return act.act === 'pause' && act.target === 'root/fabric' ? `${act.target} cannot be paused` : undefined
  }

  prepare(): void {}

  perform(act: Act): string {
    this.performed.push(act)
    return act.act
  }

  impose(conditions: Conditions): void {
    this.conditions = conditions
  }

  hits(): Record<string, never> {
    return {}
  }
}
