// NodeFaults: what befalls a machine and only its kubelet can deal with: something else on it takes what is left of a resource, or it is shut down.
//
// The kubelet is told again and again: one that starts meanwhile learns of it, too.

import { setTimeout as sleep } from 'node:timers/promises'
import type { KubeletProtocol, SupervisorProtocol } from '../../../actors/roster.js'
import type { Conditions } from '../../faults/index.js'
import type { Chaos } from '../../faults/threads/index.js'
import type { ShutdownGrace } from '../../kubernetes/kubelet/index.js'
import type { ChildSpec } from '../../plan/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { Cluster } from '../cluster.js'
import { wipeDisk } from '../data-dir.js'

interface ShutdownHow {
  readonly graces: readonly ShutdownGrace[]
  readonly forMs?: number | undefined
}

const tellMs = 1_000
const tellTimeoutMs = 5_000
const lookMs = 100
const marginMs = 5_000 // Beyond the time of its pods: then a machine goes off whatever its kubelet says.

const supervisorOf = (machine: string) => `root/${machine}` as Ref<SupervisorProtocol>
const kubeletOf = (machine: string) => `${machine}/kubelet` as Ref<KubeletProtocol>
const silence = (machine: string): string =>
  `the kubelet of ${machine} does not answer: \`kabuki chaos kill ${machine}\` turns it off at once`

export class NodeFaults {
  readonly #cluster: Cluster
  readonly #chaos: Chaos
  readonly #leaving = new Map<string, string>() // The id of its fault, by machine.
  readonly #gone = new Map<string, string>() // The same.
  #exhausted: Conditions['exhausted'] = {}
  #timer: NodeJS.Timeout | undefined

  constructor(cluster: Cluster, chaos: Chaos) {
    this.#cluster = cluster
    this.#chaos = chaos
  }

  /** From now on these machines are short of these resources, and no others. */
  async exhaust(exhausted: Conditions['exhausted']): Promise<void> {
    const before = this.#exhausted
    this.#exhausted = exhausted
    clearInterval(this.#timer)
    const machines = Object.keys(exhausted)
    if (machines.length > 0) this.#timer = setInterval(() => void this.#tell(machines), tellMs).unref()
    await this.#tell(Object.keys({ ...before, ...exhausted }).filter(machine => String(before[machine]) !== String(exhausted[machine])))
  }

  shutdownRefusal(machine: string): string | undefined {
    const { where } = this.#cluster.runtime
    const kubelet = kubeletOf(machine)
    return this.#chaos.isHeld(kubelet) || this.#chaos.isPaused(kubelet) || where.of(kubelet)?.paused === true ? silence(machine) : undefined
  }

  /** Pods end first, by their priority; then the machine goes off. Returns what was done, in words. */
  async shutDown(machine: string, how: ShutdownHow, id: string): Promise<string> {
    const { runtime } = this.#cluster
    const { graces, forMs } = how
    const begun = await runtime.call(kubeletOf(machine), tellTimeoutMs, 'shutDown', { graces })
    if (!begun.ok) throw new Error(silence(machine))
    this.#leaving.set(machine, id)
    const seconds = graces.reduce((sum, grace) => sum + grace.seconds, 0)
    void this.#turnOff(machine, how, runtime.clock.nowMs() + seconds * 1000 + marginMs, id)
    const back = forMs === undefined ? `until \`kabuki chaos resume ${machine}\`` : `for ${formatDuration(forMs)}`
    return `shutting down ${machine}: its pods have ${seconds} s to end, then it stays down ${back}`
  }

  terminationRefusal(machine: string): string | undefined {
    const isInCloud = this.#cluster.plan.machines.some(({ name, zone }) => name === machine && zone !== undefined)
    return isInCloud ? undefined : `no cloud runs ${machine}: start the cluster with --zones`
  }

  /** Its instance ends with its disk, and the cloud does not know it any more. */
  async terminate(machine: string, forMs: number | undefined, id: string): Promise<string> {
    const { runtime } = this.#cluster
    this.#leaving.delete(machine)
    await this.#chaos.kill(machine, { stayDown: true }, id)
    for (const { address } of this.#instanceOf(machine)) await runtime.call(supervisorOf(machine), tellTimeoutMs, 'drop', { address })
    wipeDisk(runtime.dataDir, machine)
    this.#gone.set(machine, id)
    const next =
      forMs === undefined ? `\`kabuki chaos resume ${machine}\` starts a new instance` : `a new instance starts in ${formatDuration(forMs)}`
    return `terminated ${machine}: its node is deleted once it counts as NotReady; ${next}`
  }

  isGone(machine: string): boolean {
    return this.#gone.has(machine)
  }

  holds(id: string): boolean {
    return this.#heldBy(id).length > 0
  }

  async release(id: string): Promise<void> {
    await Promise.all(this.#heldBy(id).map(machine => this.resume(machine)))
  }

  /** A machine that is being shut down stays on after all; one that is gone has another in its place. */
  async resume(machine: string): Promise<void> {
    const { runtime } = this.#cluster
    if (this.#leaving.delete(machine)) await runtime.call(kubeletOf(machine), tellTimeoutMs, 'shutDown', { graces: undefined })
    if (this.#gone.delete(machine))
      for (const child of this.#instanceOf(machine)) await runtime.call(supervisorOf(machine), tellTimeoutMs, 'add', child)
  }

  /** All that are being shut down stay on. */
  async resumeAll(): Promise<void> {
    await Promise.all([...this.#leaving.keys()].map(machine => this.resume(machine)))
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#leaving.clear()
  }

  #heldBy(id: string): string[] {
    return [...this.#leaving, ...this.#gone].flatMap(([machine, its]) => (its === id ? [machine] : []))
  }

  #instanceOf(machine: string): readonly ChildSpec[] {
    return this.#cluster.plan.machines.find(({ name }) => name === machine)?.children ?? []
  }

  /** A kubelet that is paused hears it when it goes on: nobody waits long for that. */
  async #tell(machines: readonly string[]): Promise<void> {
    const { runtime } = this.#cluster
    await Promise.all(
      machines.map(machine => runtime.call(kubeletOf(machine), tellMs, 'exhaust', { resources: this.#exhausted[machine] ?? [] }))
    )
  }

  async #turnOff(machine: string, { graces, forMs }: ShutdownHow, untilMs: number, id: string): Promise<void> {
    const { runtime } = this.#cluster
    const isLeaving = (): boolean => this.#leaving.get(machine) === id
    while (isLeaving()) {
      const ended = await runtime.call(kubeletOf(machine), tellTimeoutMs, 'shutDown', { graces })
      const isDue = (ended.ok && ended.value) || runtime.clock.nowMs() > untilMs
      // A node in a thread that is paused goes off when that goes on.
      const off = (): Promise<unknown> => this.#chaos.kill(machine, forMs === undefined ? { stayDown: true } : { forMs }, id)
      if (isDue && isLeaving() && this.#leaving.delete(machine)) await off().catch(() => this.#leaving.set(machine, id))
      await sleep(lookMs, undefined, { ref: false })
    }
  }
}
