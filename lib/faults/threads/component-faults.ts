// Kills actors, threads and machines in a cluster that runs on threads, and keeps them down or paused as the conditions
// require.
//
// An action that is reported as done has taken effect, and an action that cannot take effect is rejected. The one
// exception is an actor in a paused thread, which is killed when that thread resumes.

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { machineOf, type Ref } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { type ActorPlacement, mainThread, powerLostReason } from '../../runtime/threads/index.js'
import {
  type ComponentConditions,
  type ComponentInfo,
  downtimeMsOf,
  emptyConditions,
  type FaultConditions,
  type HostAction,
  hasEffect,
  needsRunningTarget,
  noPauses,
  pausesOf,
  restartMsMax,
  supervisorCommands
} from '../index.js'
import { type Target, Targets, type ThreadsHostOptions } from './targets.js'

type KillAction = Extract<HostAction, { readonly act: 'kill' }>

/** The part of a supervisor's protocol that replies. */
interface Supervisor {
  shutDown(child: { readonly address: string }): void
}

/** How long a fault waits for an actor whose code is loading. */
const startMsMax = 3_000
const pollMs = 10

export class ComponentFaults {
  readonly targets: Targets
  readonly #options: ThreadsHostOptions
  #conditions = emptyConditions()
  #lastSent: ComponentConditions = {} // The conditions that were last sent to the supervisors.
  #pauses = noPauses

  constructor(options: ThreadsHostOptions) {
    this.#options = options
    this.targets = new Targets(options)
  }

  isHeld(address: string): boolean {
    return this.#conditions.parts[address]?.isDown === true
  }

  /** Whether the actor itself is paused, as opposed to its whole thread. */
  isPaused(address: string): boolean {
    return this.#pauses.actors.has(address)
  }

  /** An actor that died while paused is reported as paused, because it does not restart until the pause ends. */
  stateOf(address: string): ComponentInfo['state'] {
    const { where } = this.#options.runtime
    if (where.threadOf(address) !== undefined)
      return this.isPaused(address) || where.of(address)?.paused === true ? 'paused' : 'running'
    if (this.isHeld(address)) return 'down'
    if (!where.hasStarted(address)) return 'not started'
    return this.#conditions.parts[address]?.isPaused === true ? 'paused' : 'down'
  }

  // Conditions -----------------------------------------------------------------------------------------

  /** Calls may overlap, so each step reads the latest conditions. */
  async applyConditions(conditions: FaultConditions): Promise<void> {
    const isPowerChanged = String(conditions.unpowered) !== String(this.#conditions.unpowered)
    const isIdle = Object.keys({ ...this.#lastSent, ...conditions.parts }).length === 0
    this.#conditions = conditions
    // Do not release anything yet. An actor without power still occupies its address, and cannot be restarted until it
    // has been killed.
    this.#notifySupervisors({ ...this.#lastSent, ...conditions.parts })
    await this.#restorePower()
    if (isIdle) return
    if (isPowerChanged) await this.#silenceUnpoweredMachines()
    this.#notifySupervisors(this.#conditions.parts)
    await nextTurn() // Let the supervisors run, so that the actors they start are assigned to threads.
    await this.#includingLateThreads(() => this.#setPauses())
  }

  /**
   * Real containers freeze before their packets are dropped. Changing the kernel's rules is slow, and a database would
   * use that time to sync every write that it has acknowledged.
   */
  async #silenceUnpoweredMachines(): Promise<void> {
    const { runtime, silenced } = this.#options
    const runcThreads = this.#conditions.unpowered
      .map(machine => `${machine}/runc`)
      .filter(thread => !this.#hasNoPower(thread))
    await runtime.outages.begin(runcThreads, [])
    await silenced?.(this.#conditions.unpowered)
  }

  /**
   * Just before it stops, a controller manager may start a controller in a new thread. Applying the fault again stops
   * that thread too.
   */
  async #includingLateThreads(apply: () => Promise<void>): Promise<void> {
    const { where } = this.#options.runtime
    const before = new Set(where.threads)
    await apply()
    await nextTurn()
    if (where.threads.some(thread => !before.has(thread) && thread.actors.get(thread.name)?.actor === 'controller'))
      await apply()
  }

  /** Kills the actors that have no power, so that they cannot wake up and shut down cleanly. */
  stop(): void {
    this.#conditions = emptyConditions()
    void this.#restorePower()
  }

  #notifySupervisors(parts: ComponentConditions): void {
    for (const { machine, type, body } of supervisorCommands(this.#lastSent, parts))
      this.tellSupervisor(machine, type, body)
    this.#lastSent = parts
  }

  tellSupervisor(machine: string, type: string, body: unknown): void {
    const { runtime, supervisorOf } = this.#options
    runtime.deliver({
      kind: 'tell',
      from: 'root/control',
      to: supervisorOf(machine),
      incarnation: 0,
      id: 0,
      type,
      body,
      count: 0,
      stamp: 0
    })
  }

  /** Kills the silent actors whose power has been restored. Only then do other actors learn that they died. */
  async #restorePower(): Promise<void> {
    const { where } = this.#options.runtime
    const restored = where.parts.filter(
      component =>
        where.isSilent(component.address) &&
        !hasEffect(this.#conditions.parts, this.targets.placeOf(component), 'hasNoPower')
    )
    const isThreadUnpowered = ({ thread }: ActorPlacement): boolean => this.#hasNoPower(thread)
    const threads = [...new Set(restored.filter(isThreadUnpowered).map(({ thread }) => thread))]
    const actors = restored.filter(component => !isThreadUnpowered(component)).map(({ address }) => address)
    await this.#killAll(threads, actors, powerLostReason)
  }

  #hasNoPower(thread: string): boolean {
    const { where } = this.#options.runtime
    const handle = where.named(thread)
    return handle !== undefined && where.hasNoPower(handle)
  }

  /**
   * Pauses before it resumes, so that an actor that switches between a thread pause and an actor pause cannot run in
   * between.
   */
  async #setPauses(): Promise<void> {
    const { runtime } = this.#options
    const { where } = runtime
    const before = this.#pauses
    const { threads, actors } = pausesOf(this.#conditions.parts, this.targets.parts().map(this.targets.placeOf))
    this.#pauses = { threads, actors }
    const pauseActor = (actor: string): Promise<void> =>
      this.#retryUntilStarted(
        actor,
        async () => !this.isPaused(actor) || where.isSilent(actor) || (await runtime.pauseActor(actor))
      )
    const pausing = [
      ...[...actors].filter(actor => !before.actors.has(actor)).map(pauseActor),
      ...[...threads]
        .filter(thread => where.named(thread)?.isPausedBy('fault') === false)
        .map(thread => runtime.pauseThread(thread))
    ]
    const resuming = [...before.actors].filter(actor => !actors.has(actor)).map(actor => runtime.resumeActor(actor))
    for (const thread of before.threads) if (!threads.has(thread)) runtime.resumeThread(thread)
    await Promise.all([...pausing, ...resuming])
  }

  // Actions

  /** Throws if the kill cannot take effect. `willBeStarted` means that the target will be started first. */
  async checkKill(action: KillAction, willBeStarted: boolean): Promise<void> {
    const staysDown = !needsRunningTarget(action)
    if (!staysDown && !willBeStarted) await this.#checkRunning(action.target)
    const { name, parts, kept } = this.#requireReachable(action.target)
    if (parts.some(({ thread }) => thread === mainThread))
      throw new Error(`${name} supervises the others and cannot be killed: name a machine or a component`)
    if (action.power && !kept.some(component => this.targets.isComponent(component)))
      throw new Error(
        `${name} has no power of its own: \`kabuki chaos kill ${machineOf(name)} --power\` powers off its machine`
      )
    if (staysDown && kept.length === 0)
      throw new Error(
        `the container ${name} cannot be kept down, because its kubelet starts another: name ${parts[0]?.parent ?? `${machineOf(name)}/shim`} instead`
      )
  }

  /** Throws if that target cannot be paused. */
  async checkPause(target: string): Promise<void> {
    const { kind, name, parts } = this.#requireReachable(target)
    const [component] = parts
    if (kind !== 'actor' || component === undefined) return
    if (component.thread === mainThread && component.actor !== 'supervisor')
      throw new Error(`${name} carries out commands and cannot be paused: name a machine or a component`)
    if (component.actor !== 'container') return
    const report = await this.#options.runtime.where.of(name)?.report()
    if (report?.actors.some(({ address }) => address === `${name}:shell` || address === `${name}:program`) === true)
      throw new Error(
        `the shell or program of ${name} cannot be paused alone: name its pod, as in \`kabuki chaos pause pod/NAME\``
      )
  }

  /** Waits up to `restartMsMax` for a restarting target to run again. */
  async waitForRestart(name: string): Promise<void> {
    const isRestarting = (): boolean => {
      const { parts } = this.targets.named(name)
      const states = parts.map(({ address }) => this.stateOf(address))
      if (states.includes('running') || states.includes('paused')) return false
      return (
        states.includes('down') &&
        !parts.some(component => hasEffect(this.#lastSent, this.targets.placeOf(component), 'isDown'))
      )
    }
    for (const deadlineMs = performance.now() + restartMsMax; isRestarting() && performance.now() < deadlineMs;)
      await sleep(pollMs)
  }

  /** Kills the target and returns a description of what was done. Actors that already have no power stay silent. */
  async kill(action: KillAction): Promise<string> {
    const { runtime } = this.#options
    const target = this.targets.named(action.target)
    if (action.power) await this.#includingLateThreads(() => runtime.outages.begin(...this.#poweredIn(action.target)))
    else await this.#killAll(...this.#poweredIn(action.target), 'killed')
    const lostBytes = action.power ? await runtime.cutPower(target.parts.map(({ address }) => address)) : 0
    // Zero is not reported, because the count covers only the disks of actors and not the volumes of pods.
    const lost = lostBytes > 0 ? `, ${lostBytes} unsaved bytes lost` : ''
    return `killed ${target.kind} ${target.name}${lost}; ${this.#describeRestart(target, action)}`
  }

  /**
   * Returns once the graceful shutdown has begun. If a component is slow to respond, its supervisor keeps asking it.
   */
  async shutDown(name: string): Promise<string> {
    const { runtime, supervisorOf } = this.#options
    const begin = ({ address }: ActorPlacement): Promise<unknown> =>
      runtime.call(supervisorOf(machineOf(address)) as Ref<Supervisor>, startMsMax, 'shutDown', { address })
    await Promise.all(this.targets.named(name).kept.map(begin))
    return `stopping ${name}`
  }

  #poweredIn(name: string): [threads: string[], actors: string[]] {
    const { threads, actors } = this.targets.named(name)
    return [
      threads.filter(thread => !this.#hasNoPower(thread)),
      actors.filter(actor => !this.#options.runtime.where.isSilent(actor))
    ]
  }

  #describeRestart({ name, kept }: Target, action: KillAction): string {
    const downMs = downtimeMsOf(action)
    if (action.stayDown) return `it stays down until \`kabuki chaos resume ${name}\``
    if (downMs !== undefined) return `it restarts in ${formatDuration(downMs)}`
    if (kept.length === 0) return 'its kubelet restarts it if the restart policy says so'
    const isPaused = kept.some(({ address }) => this.#conditions.parts[address]?.isPaused === true)
    return isPaused ? 'paused actors restart when their pause ends' : 'its supervisor restarts it'
  }

  /**
   * Resolves a target. Throws for the main thread. Also throws for a container in a paused thread, because that thread
   * cannot carry out the fault.
   */
  #requireReachable(name: string): Target {
    const target = this.targets.named(name)
    if (name === mainThread) throw new Error(`${name} is the thread that injects faults: name another thread`)
    const thread = this.#options.runtime.where.threadOf(name)
    if (target.kind === 'actor' && target.kept.length === 0 && thread !== undefined && this.#pauses.threads.has(thread))
      throw new Error(`${name} is in the paused thread ${thread}: \`kabuki chaos resume ${thread}\` first`)
    return target
  }

  async #checkRunning(name: string): Promise<void> {
    await this.waitForRestart(name)
    const { parts } = this.targets.named(name)
    if (parts.some(({ address }) => ['running', 'paused'].includes(this.stateOf(address)))) return
    if (parts.some(({ address }) => this.isHeld(address)))
      throw new Error(`${name} is already down: \`kabuki chaos resume ${name}\` starts it`)
    const runc = `${machineOf(name)}/runc`
    if (/\/(containers|shim)$/.test(name) && this.stateOf(runc) === 'running')
      throw new Error(`${name} is not running: to hit real containers, name ${runc}`)
    throw new Error(`${name} is not running: \`kabuki status --all\` lists the running actors`)
  }

  async #killAll(threads: readonly string[], actors: readonly string[], reason: string): Promise<void> {
    const { runtime } = this.#options
    await Promise.all([
      ...actors.map(actor => this.#retryUntilStarted(actor, () => runtime.killActor(actor, reason))),
      ...threads.map(thread => runtime.killThread(thread, reason))
    ])
  }

  /**
   * Retries `attempt` while the actor is starting, because an actor is assigned to a thread before its code is loaded.
   */
  async #retryUntilStarted(actor: string, attempt: () => Promise<boolean>): Promise<void> {
    const deadlineMs = performance.now() + startMsMax
    const { where } = this.#options.runtime
    const incarnation = where.restartsOf(actor)
    const isStarting = (): boolean =>
      where.of(actor) !== undefined && where.restartsOf(actor) === incarnation && performance.now() < deadlineMs
    while (isStarting() && !(await attempt())) await sleep(pollMs)
  }
}
