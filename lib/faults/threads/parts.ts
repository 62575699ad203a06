// Kills actors, threads and machines in a cluster that runs on threads, and keeps them down or paused as the conditions
// require.
//
// An action that is reported as done has taken effect, and an action that cannot take effect is rejected. The one
// exception is an actor in a paused thread, which is killed when that thread resumes.

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { mainThread, type Part, powerLost } from '../../runtime/threads/index.js'
import {
  type Act,
  type Conditions,
  downMsOf,
  hasEffect,
  needsRunning,
  noConditions,
  noPauses,
  type PartConditions,
  type PartInfo,
  pausesOf,
  supervisorOrders
} from '../index.js'
import { type Cast, type Target, Targets } from './targets.js'

type Kill = Extract<Act, { readonly act: 'kill' }>

/** How long a fault waits for a target that is restarting. */
const startMsMax = 3_000
const lookMs = 10

export class Parts {
  readonly targets: Targets
  readonly #cast: Cast
  #conditions = noConditions()
  #told: PartConditions = {} // The conditions that were last sent to the supervisors.
  #pauses = noPauses

  constructor(cast: Cast) {
    this.#cast = cast
    this.targets = new Targets(cast)
  }

  /** The components that are kept down. */
  get held(): readonly Part[] {
    return this.targets.parts().filter(({ address }) => this.isHeld(address))
  }

  isHeld(address: string): boolean {
    return this.#conditions.parts[address]?.isDown === true
  }

  /** Whether the actor itself is paused, as opposed to its whole thread. */
  isPaused(address: string): boolean {
    return this.#pauses.actors.has(address)
  }

  /** An actor that died while paused is reported as paused, because it does not restart until the pause ends. */
  stateOf(address: string): PartInfo['state'] {
    const { where } = this.#cast.runtime
    if (where.threadOf(address) !== undefined) return this.isPaused(address) || where.of(address)?.paused === true ? 'paused' : 'running'
    if (this.isHeld(address)) return 'down'
    if (!where.hasStarted(address)) return 'not started'
    return this.#conditions.parts[address]?.isPaused === true ? 'paused' : 'down'
  }

  // Conditions -----------------------------------------------------------------------------------------

  /** Calls may overlap, so each step reads the latest conditions. */
  async impose(conditions: Conditions): Promise<void> {
    const isPowerChanged = String(conditions.unpowered) !== String(this.#conditions.unpowered)
    const isIdle = Object.keys({ ...this.#told, ...conditions.parts }).length === 0
    this.#conditions = conditions
    // Do not release anything yet. An actor without power still occupies its address, and cannot be restarted until it has been killed.
    this.#tellSupervisors({ ...this.#told, ...conditions.parts })
    await this.#restorePower()
    if (isIdle) return
    if (isPowerChanged) await this.#cast.silenced?.(this.#conditions.unpowered)
    this.#tellSupervisors(this.#conditions.parts)
    await nextTurn() // Let the supervisors run, so that the actors they start are assigned to threads.
    await this.#includingLateThreads(() => this.#setPauses())
  }

  /**
   * Just before it stops, a controller manager may start a controller in a new thread. Applying the fault again stops
   * that thread too.
   */
  async #includingLateThreads(apply: () => Promise<void>): Promise<void> {
    const { where } = this.#cast.runtime
    const before = new Set(where.threads)
    await apply()
    await nextTurn()
    if (where.threads.some(thread => !before.has(thread) && thread.actors.get(thread.name)?.actor === 'controller')) await apply()
  }

  /** Kills the actors that have no power, so that they cannot wake up and shut down cleanly. */
  stop(): void {
    this.#conditions = noConditions()
    void this.#restorePower()
  }

  #tellSupervisors(parts: PartConditions): void {
    for (const { machine, type, body } of supervisorOrders(this.#told, parts)) this.tellSupervisor(machine, type, body)
    this.#told = parts
  }

  tellSupervisor(machine: string, type: string, body: unknown): void {
    const { runtime, supervisorOf } = this.#cast
    runtime.deliver({ kind: 'tell', from: 'root/control', to: supervisorOf(machine), life: 0, id: 0, type, body, count: 0, stamp: 0 })
  }

  /** Kills the silent actors whose power has been restored. Only then do other actors learn that they died. */
  async #restorePower(): Promise<void> {
    const { where } = this.#cast.runtime
    const back = where.parts.filter(
      part => where.isSilent(part.address) && !hasEffect(this.#conditions.parts, this.targets.placeOf(part), 'hasNoPower')
    )
    const isWhole = ({ thread }: Part): boolean => this.#hasNoPower(thread)
    const threads = [...new Set(back.filter(isWhole).map(({ thread }) => thread))]
    const actors = back.filter(part => !isWhole(part)).map(({ address }) => address)
    await this.#end(threads, actors, powerLost)
  }

  #hasNoPower(thread: string): boolean {
    const { where } = this.#cast.runtime
    const handle = where.named(thread)
    return handle !== undefined && where.hasNoPower(handle)
  }

  /** Pauses before it resumes, so that an actor that switches between a thread pause and an actor pause cannot run in between. */
  async #setPauses(): Promise<void> {
    const { runtime } = this.#cast
    const { where } = runtime
    const before = this.#pauses
    const { threads, actors } = pausesOf(this.#conditions.parts, this.targets.parts().map(this.targets.placeOf))
    this.#pauses = { threads, actors }
    const pauseActor = (actor: string): Promise<void> =>
      this.#onceStarted(actor, async () => !this.isPaused(actor) || where.isSilent(actor) || (await runtime.pauseActor(actor)))
    const pausing = [
      ...[...actors].filter(actor => !before.actors.has(actor)).map(pauseActor),
      ...[...threads].filter(thread => where.named(thread)?.isPausedBy('fault') === false).map(thread => runtime.pauseThread(thread))
    ]
    const resuming = [...before.actors].filter(actor => !actors.has(actor)).map(actor => runtime.resumeActor(actor))
    for (const thread of before.threads) if (!threads.has(thread)) runtime.resumeThread(thread)
    await Promise.all([...pausing, ...resuming])
  }

  // Actions

  /** Throws if the kill cannot take effect. `isComing` means that the target will be started first. */
  async checkKill(act: Kill, isComing: boolean): Promise<void> {
    const lasts = !needsRunning(act)
    if (!lasts && !isComing) await this.#checkRunning(act.target)
    const { name, parts, kept } = this.#reachable(act.target)
    if (parts.some(({ thread }) => thread === mainThread))
      throw new Error(`${name} supervises the others and cannot be killed: name a machine or a component`)
    if (act.power && !kept.some(part => this.targets.isComponent(part)))
      throw new Error(`${name} has no power of its own: \`kabuki chaos kill ${machineOf(name)} --power\` powers off its machine`)
    if (lasts && kept.length === 0)
      throw new Error(
        `the container ${name} cannot be kept down, because its kubelet starts another: name ${parts[0]?.parent ?? `${machineOf(name)}/containers`} instead`
      )
  }

  /** Throws if that target cannot be paused. */
  async checkPause(target: string): Promise<void> {
    const { kind, name, parts } = this.#reachable(target)
    const [part] = parts
    if (kind !== 'actor' || part === undefined) return
    if (part.thread === mainThread && part.actor !== 'supervisor') throw new Error(`${name} carries out commands and cannot be paused`)
    if (part.actor !== 'container') return
    const report = await this.#cast.runtime.where.of(name)?.report()
    if (report?.actors.some(({ address }) => address === `${name}:shell` || address === `${name}:program`) === true)
      throw new Error(`the shell or program of ${name} cannot be paused alone: name its pod, as in \`kabuki chaos pause pod/NAME\``)
  }

  /** Waits up to `startMsMax` for a restarting target to run again. */
  async untilRestarted(name: string): Promise<void> {
    const isRestarting = (): boolean => {
      const { parts } = this.targets.named(name)
      const states = parts.map(({ address }) => this.stateOf(address))
      if (states.includes('running') || states.includes('paused')) return false
      return states.includes('down') && !parts.some(part => hasEffect(this.#told, this.targets.placeOf(part), 'isDown'))
    }
    for (const untilMs = performance.now() + startMsMax; isRestarting() && performance.now() < untilMs; ) await sleep(lookMs)
  }

  /** Kills the target and returns a description of what was done. Actors that already have no power stay silent. */
  async kill(act: Kill): Promise<string> {
    const { runtime } = this.#cast
    const target = this.targets.named(act.target)
    if (act.power) await this.#includingLateThreads(() => runtime.outages.begin(...this.#poweredIn(act.target)))
    else await this.#end(...this.#poweredIn(act.target), 'killed')
    const lostBytes = act.power ? await runtime.cutPower(target.parts.map(({ address }) => address)) : 0
    // Zero is not reported, because the count covers only the disks of actors and not the volumes of pods.
    const lost = lostBytes > 0 ? `, ${lostBytes} unsaved bytes lost` : ''
    return `killed ${target.kind} ${target.name}${lost}; ${this.#returnOf(target, act)}`
  }

  #poweredIn(name: string): [threads: string[], actors: string[]] {
    const { threads, actors } = this.targets.named(name)
    return [threads.filter(thread => !this.#hasNoPower(thread)), actors.filter(actor => !this.#cast.runtime.where.isSilent(actor))]
  }

  #returnOf({ name, kept }: Target, act: Kill): string {
    const downMs = downMsOf(act)
    if (act.stayDown) return `it stays down until \`kabuki chaos resume ${name}\``
    if (downMs !== undefined) return `it restarts in ${formatDuration(downMs)}`
    if (kept.length === 0) return 'its kubelet restarts it if the restart policy says so'
    const isPaused = kept.some(({ address }) => this.#conditions.parts[address]?.isPaused === true)
    return isPaused ? 'paused actors restart when their pause ends' : 'its supervisor restarts it'
  }

  /** Resolves a target. Throws for the main thread, and for a container in a paused thread, which cannot act on it. */
  #reachable(name: string): Target {
    const target = this.targets.named(name)
    if (name === mainThread) throw new Error(`${name} is the thread that injects faults: name another thread`)
    const thread = this.#cast.runtime.where.threadOf(name)
    if (target.kind === 'actor' && target.kept.length === 0 && thread !== undefined && this.#pauses.threads.has(thread))
      throw new Error(`${name} is in the paused thread ${thread}: \`kabuki chaos resume ${thread}\` first`)
    return target
  }

  async #checkRunning(name: string): Promise<void> {
    await this.untilRestarted(name)
    const { parts } = this.targets.named(name)
    if (parts.some(({ address }) => ['running', 'paused'].includes(this.stateOf(address)))) return
    if (parts.some(({ address }) => this.isHeld(address)))
      throw new Error(`${name} is already down: \`kabuki chaos resume ${name}\` starts it`)
    throw new Error(`${name} is not running: \`kabuki status --all\` shows what is`)
  }

  async #end(threads: readonly string[], actors: readonly string[], reason: string): Promise<void> {
    const { runtime } = this.#cast
    await Promise.all([
      ...actors.map(actor => this.#onceStarted(actor, () => runtime.killActor(actor, reason))),
      ...threads.map(thread => runtime.killThread(thread, reason))
    ])
  }

  /** Retries `attempt` while the actor is starting, because an actor is assigned to a thread before its code is loaded. */
  async #onceStarted(actor: string, attempt: () => Promise<boolean>): Promise<void> {
    const untilMs = performance.now() + startMsMax
    const { where } = this.#cast.runtime
    const life = where.restartsOf(actor)
    const isComing = (): boolean => where.of(actor) !== undefined && where.restartsOf(actor) === life && performance.now() < untilMs
    while (isComing() && !(await attempt())) await sleep(lookMs)
  }
}
