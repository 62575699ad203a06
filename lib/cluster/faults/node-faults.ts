// NodeFaults: what befalls a machine and only its kubelet can deal with: something else on it takes what is left of a resource, or it is shut down.
//
// The kubelet is told again and again: one that starts meanwhile learns of it, too.

import { setTimeout as sleep } from 'node:timers/promises'
import type { KubeletProtocol, SupervisorProtocol } from '../../../actors/roster.js'
import type { ShutdownGrace, StarvedResource } from '../../kubernetes/kubelet/index.js'
import type { ChildSpec } from '../../plan/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { Runtime } from '../../runtime/threads/index.js'
import type { Chaos } from './chaos.js'

export interface NodeFaultsOptions {
  readonly runtime: Runtime
  readonly chaos: Chaos
  readonly kubeletOf: (machine: string) => Ref<KubeletProtocol> | undefined
  /** What runs on each machine of a cloud; undefined: no cloud has it. */
  readonly instanceOf: (machine: string) => readonly ChildSpec[] | undefined
}

export interface ShutdownHow {
  readonly graces?: readonly ShutdownGrace[]
  readonly forMs?: number
}

export const scarceNames: readonly StarvedResource[] = ['memory', 'disk', 'pids']

/** As upstream's documentation has it: 30 s, of which 10 are for critical pods. */
const gracesDefault: readonly ShutdownGrace[] = [
  { priority: 0, seconds: 20 },
  { priority: 2_000_000_000, seconds: 10 }
]
const tellMs = 1_000
const tellTimeoutMs = 5_000
const lookMs = 100
const marginMs = 5_000 // Beyond the time of its pods: then a machine goes off whatever its kubelet says.

const supervisorOf = (machine: string): Ref<SupervisorProtocol> => `root/${machine}` as string as Ref<SupervisorProtocol>

export class NodeFaults {
  readonly #options: NodeFaultsOptions
  readonly #exhausted = new Map<string, Map<StarvedResource, symbol>>() // By machine, each with the last fault that took it.
  readonly #leaving = new Set<string>()
  readonly #gone = new Set<string>()
  #timer: NodeJS.Timeout | undefined

  constructor(options: NodeFaultsOptions) {
    this.#options = options
  }

  /** What was done, in words. */
  async exhaust(machine: string, resource: string | undefined, forMs: number | undefined): Promise<string> {
    const name = scarceNames.find(one => one === resource)
    if (name === undefined) throw new Error(`exhaust what of ${machine}? ${scarceNames.join(', ')}`)
    this.#kubeletOf(machine)
    const names = this.#exhausted.get(machine) ?? new Map<StarvedResource, symbol>()
    const fault = Symbol()
    this.#exhausted.set(machine, names.set(name, fault))
    await this.#tell(machine)
    this.#timer ??= setInterval(() => void Promise.all([...this.#exhausted.keys()].map(one => this.#tell(one))), tellMs).unref()
    const end = (): unknown => names.get(name) === fault && this.#relieveOf(machine, name)
    if (forMs !== undefined) void sleep(forMs, undefined, { ref: false }).then(end)
    const until = forMs === undefined ? `until \`kabuki chaos heal ${machine}\`` : `for ${formatDuration(forMs)}`
    return `${machine} is short of ${name} ${until}; \`kubectl describe node ${machine}\` shows what its kubelet does`
  }

  /** Pods end first, by their priority; then the machine goes off. */
  async shutDown(machine: string, { graces = gracesDefault, forMs }: ShutdownHow): Promise<string> {
    const { runtime } = this.#options
    const begun = await runtime.call(this.#kubeletOf(machine), tellTimeoutMs, 'shutDown', { graces })
    if (!begun.ok) throw new Error(`the kubelet of ${machine} does not answer: \`kabuki chaos kill ${machine}\` turns it off at once`)
    this.#leaving.add(machine)
    const seconds = graces.reduce((sum, grace) => sum + grace.seconds, 0)
    void this.#turnOff(machine, graces, runtime.clock.nowMs() + seconds * 1000 + marginMs, forMs)
    const back = forMs === undefined ? `until \`kabuki chaos resume ${machine}\`` : `for ${formatDuration(forMs)}`
    return `shutting down ${machine}: its pods have ${seconds} s to end, then it stays down ${back}`
  }

  /** Its instance ends with its disk, and the cloud does not know it any more. */
  async terminate(machine: string): Promise<string> {
    const { chaos, runtime, instanceOf } = this.#options
    this.#kubeletOf(machine)
    const children = instanceOf(machine)
    if (children === undefined) throw new Error(`no cloud runs ${machine}: start the cluster with --zones`)
    await chaos.kill(machine, { stayDown: true })
    for (const { address } of children) await runtime.call(supervisorOf(machine), tellTimeoutMs, 'drop', { address })
    runtime.wipe(machine)
    this.#gone.add(machine)
    return `terminated ${machine}: its node is deleted once it counts as NotReady; \`kabuki chaos resume ${machine}\` starts a new instance`
  }

  isNode(machine: string): boolean {
    return this.#options.kubeletOf(machine) !== undefined
  }

  isGone(machine: string): boolean {
    return this.#gone.has(machine)
  }

  /** Undefined: of all machines. */
  async heal(machine: string | undefined): Promise<void> {
    const machines = machine === undefined ? [...this.#exhausted.keys()] : [machine]
    for (const one of machines) for (const name of [...(this.#exhausted.get(one)?.keys() ?? [])]) await this.#relieveOf(one, name)
  }

  /** A machine that is being shut down stays on after all; one that is gone has another in its place. */
  async resume(machine: string): Promise<void> {
    if (this.#gone.delete(machine))
      for (const child of this.#options.instanceOf(machine) ?? [])
        await this.#options.runtime.call(supervisorOf(machine), tellTimeoutMs, 'add', child)
    const kubelet = this.#options.kubeletOf(machine)
    if (this.#leaving.delete(machine) && kubelet !== undefined)
      await this.#options.runtime.call(kubelet, tellTimeoutMs, 'shutDown', { graces: undefined })
  }

  /** All that are being shut down stay on. */
  async resumeAll(): Promise<void> {
    for (const machine of [...this.#leaving]) await this.resume(machine)
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#leaving.clear()
  }

  async #relieveOf(machine: string, name: StarvedResource): Promise<void> {
    const names = this.#exhausted.get(machine)
    if (names?.delete(name) !== true) return
    await this.#tell(machine)
    if (names.size === 0) this.#exhausted.delete(machine)
    if (this.#exhausted.size > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  async #tell(machine: string): Promise<void> {
    const resources = [...(this.#exhausted.get(machine)?.keys() ?? [])]
    await this.#options.runtime.call(this.#kubeletOf(machine), tellTimeoutMs, 'exhaust', { resources })
  }

  async #turnOff(machine: string, graces: readonly ShutdownGrace[], untilMs: number, forMs: number | undefined): Promise<void> {
    const { runtime, chaos } = this.#options
    while (this.#leaving.has(machine)) {
      const ended = await runtime.call(this.#kubeletOf(machine), tellTimeoutMs, 'shutDown', { graces })
      const isDue = (ended.ok && ended.value) || runtime.clock.nowMs() > untilMs
      // A node in a thread that is paused goes off when that goes on.
      const off = (): Promise<unknown> => chaos.kill(machine, forMs === undefined ? { stayDown: true } : { forMs })
      if (isDue && this.#leaving.delete(machine)) await off().catch(() => this.#leaving.add(machine))
      await sleep(lookMs, undefined, { ref: false })
    }
  }

  #kubeletOf(machine: string): Ref<KubeletProtocol> {
    const kubelet = this.#options.kubeletOf(machine)
    if (kubelet === undefined) throw new Error(`${machine} is no node: \`kubectl get nodes\` lists them`)
    return kubelet
  }
}
