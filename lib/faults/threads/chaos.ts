// Chaos: breaks what runs on threads on purpose: actors, threads, machines, the links between machines.
//
// Guarantee: what it says was done has been done, and a fault that cannot have its effect on a target is refused. Of two faults on the same
// part the later one says when it ends.
//
// What is killed comes back by its supervisor's back-off, after `forMs`, or, with `stayDown`, when it is resumed.

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { type Envelope, machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { Part } from '../../runtime/threads/index.js'
import { mainThread, powerLost } from '../../runtime/threads/index.js'
import type { PartInfo } from '../index.js'
import { type Cast, type Target, Targets } from './targets.js'

export interface KillOptions {
  readonly forMs?: number
  readonly stayDown?: boolean
  /** It falls silent, and what its disks had not synced is undone. */
  readonly power?: boolean
}

/** Stands for one fault, whose timer ends only what no later fault has taken over. */
type Fault = string | symbol

interface Held {
  readonly part: Part
  readonly fault: Fault
}

/** After a loss of power. Longer than the store waits for its leader, as every real boot is. */
const bootMs = 1_000
/** So long a fault waits for a target that is between two lives. */
const startMsMax = 3_000
const lookMs = 10

export class Chaos {
  readonly targets: Targets
  readonly #cast: Cast
  readonly #held = new Map<string, Held>() // What is to stay down, by address.
  readonly #pausedThreads = new Map<string, Fault>()
  readonly #pausedActors = new Map<string, Fault>()
  readonly #outages = new Set<Target>()
  readonly #timers = new Set<NodeJS.Timeout>()

  constructor(cast: Cast) {
    this.#cast = cast
    this.targets = new Targets(cast)
  }

  /** What is to stay down. */
  get held(): readonly Part[] {
    return [...this.#held.values()].map(({ part }) => part)
  }

  isHeld(address: string): boolean {
    return this.#held.has(address)
  }

  /** Whether that actor is paused alone. Its thread knows whether that is. */
  isPaused(address: string): boolean {
    return this.#pausedActors.has(address)
  }

  stateOf(address: string): PartInfo['state'] {
    const { where } = this.#cast.runtime
    if (where.threadOf(address) !== undefined) return this.isPaused(address) || where.of(address)?.paused === true ? 'paused' : 'running'
    return this.isHeld(address) || where.hasStarted(address) ? 'down' : 'not started'
  }

  /** Whether that fault still keeps something down or paused. */
  holds(fault: Fault): boolean {
    const holders = [...this.#pausedThreads.values(), ...this.#pausedActors.values()]
    return holders.includes(fault) || [...this.#held.values()].some(held => held.fault === fault)
  }

  async release(fault: Fault): Promise<void> {
    await Promise.all([this.#goOn((_name, its) => its === fault), this.#release(held => held.fault === fault)])
  }

  /** Throws if `kill` would refuse. `isComing`: it will be started first. */
  async toKill(name: string, lasts: boolean, power: boolean, isComing: boolean): Promise<void> {
    this.#refuseKill(lasts || isComing ? this.#reachable(name) : await this.#running(name), lasts, power)
  }

  /** Throws if `pause` would refuse. */
  async toPause(name: string, isComing: boolean): Promise<void> {
    await this.#refusePause(isComing ? this.#reachable(name) : await this.#running(name))
  }

  /** What was done, in words. */
  async kill(name: string, { forMs, stayDown = false, power = false }: KillOptions, fault: Fault = Symbol()): Promise<string> {
    const lasts = stayDown || forMs !== undefined
    const target = lasts ? this.#reachable(name) : await this.#running(name)
    this.#refuseKill(target, lasts, power)
    const held = this.#hold(lasts ? target.kept : target.kept.filter(({ address }) => power && !this.#held.has(address)), fault)
    const lost = power ? `, ${await this.#cutPower(target)} unsaved bytes lost` : ''
    if (!power) await this.#end(target, 'killed')
    const downMs = stayDown ? undefined : (forMs ?? (power ? bootMs : undefined))
    // Not all of that fault: it may turn other machines off later, and a later fault may have its id.
    if (downMs !== undefined) this.#later(downMs, () => this.#release(one => held.has(one)))
    return `killed ${target.kind} ${name}${lost}; ${returnOf(target, stayDown, downMs)}`
  }

  async pause(name: string, forMs: number | undefined, fault: Fault = Symbol()): Promise<string> {
    const { runtime } = this.#cast
    const target = await this.#running(name)
    await this.#refusePause(target)
    const actors = target.actors.filter(actor => !runtime.where.isSilent(actor))
    // At once: who resumes it meanwhile resumes all of it.
    for (const thread of target.threads) this.#pausedThreads.set(thread, fault)
    for (const actor of actors) this.#pausedActors.set(actor, fault)
    await Promise.all([
      ...actors.map(actor => this.#onceStarted(actor, async () => !this.#pausedActors.has(actor) || (await runtime.pauseActor(actor)))),
      ...target.threads.map(thread => runtime.pauseThread(thread))
    ])
    if (forMs !== undefined) this.#later(forMs, () => this.#goOn((_name, its) => its === fault))
    return `paused ${target.kind} ${name}`
  }

  async resume(name: string): Promise<string> {
    const target = this.#reachable(name)
    const names = new Set([...target.threads, ...target.parts.map(({ address }) => address)])
    await this.#goOn(paused => names.has(paused))
    await this.#release(({ part }) => names.has(part.address))
    return `resumed ${target.kind} ${name}`
  }

  /** All that is paused or to stay down, but on machines that are gone for good. */
  async resumeAll(isGone: (machine: string) => boolean): Promise<string> {
    await this.#goOn(() => true)
    await this.#release(({ part }) => !isGone(machineOf(part.address)))
    return 'resumed everything'
  }

  // `cut`, `slow` and `heal` are for programs with a runtime of their own: the links of a cluster follow its conditions (host.ts).

  /** Between two machines, or, without the second, between one and all others. Both ways. */
  async cut(a: string, b: string | undefined): Promise<string> {
    const { runtime } = this.#cast
    await runtime.setFaults({ ...runtime.faults, cut: [...new Set([...runtime.faults.cut, ...this.#links(a, b)])] })
    return `cut ${a} off from ${b ?? 'all others'}`
  }

  /** Between two machines, or, without the second, between one and all others. Both ways. */
  async slow(a: string, b: string | undefined, delayMs: number): Promise<string> {
    const { runtime } = this.#cast
    const slowMs = Object.fromEntries(this.#links(a, b).map(way => [way, delayMs]))
    await runtime.setFaults({ ...runtime.faults, slowMs: { ...runtime.faults.slowMs, ...slowMs } })
    return `slowed ${a} and ${b ?? 'all others'} by ${formatDuration(delayMs)}`
  }

  async heal(a: string | undefined, b: string | undefined): Promise<string> {
    const { runtime } = this.#cast
    const ways = a === undefined ? undefined : new Set(this.targets.ways(a, b))
    const stays = (way: string): boolean => ways !== undefined && !ways.has(way)
    const slowMs = Object.fromEntries(Object.entries(runtime.faults.slowMs).filter(([way]) => stays(way)))
    await runtime.setFaults({ cut: runtime.faults.cut.filter(stays), slowMs })
    return a === undefined ? 'healed all links' : `healed ${a} and ${b ?? 'all others'}`
  }

  /** What has no power is killed: it must not wake up to stop in good order. */
  stop(): void {
    for (const timer of this.#timers) clearTimeout(timer)
    for (const outage of this.#outages) void this.#end(outage, powerLost)
  }

  // What is refused ------------------------------------------------------------------------------------

  /** A thread that holds still does nothing to one of its actors either. */
  #reachable(name: string): Target {
    const { where } = this.#cast.runtime
    const target = this.targets.named(name)
    if (name === mainThread) throw new Error(`${name} is the thread that breaks and mends the others: name one of them`)
    const still = target.actors.find(actor => where.of(actor)?.paused === true && !where.isSilent(actor))
    const thread = still === undefined ? undefined : where.threadOf(still)
    if (thread !== undefined) throw new Error(`${name} is in the paused thread ${thread}: \`kabuki chaos resume ${thread}\` first`)
    return target
  }

  async #running(name: string): Promise<Target> {
    const { where } = this.#cast.runtime
    for (const untilMs = performance.now() + startMsMax; ; await sleep(lookMs)) {
      const target = this.#reachable(name)
      if (target.parts.some(({ address }) => where.threadOf(address) !== undefined)) return target
      if (target.parts.some(({ address }) => this.#held.has(address)))
        throw new Error(`${name} is down already: \`kabuki chaos resume ${name}\` starts it`)
      if (performance.now() > untilMs) throw new Error(`${name} does not run: \`kabuki status --all\` shows what does`)
    }
  }

  #refuseKill({ name, parts, kept }: Target, lasts: boolean, power: boolean): void {
    if (parts.some(({ thread }) => thread === mainThread))
      throw new Error(`${name} keeps the others alive and cannot be killed: name a machine or one of its parts`)
    if (power && !kept.some(part => this.targets.isComponent(part)))
      throw new Error(`${name} has no power of its own: \`kabuki chaos kill ${machineOf(name)} --power\` cuts that of its machine`)
    if (lasts && kept.length === 0)
      throw new Error(
        `the container ${name} cannot be kept down, since its kubelet starts another: name ${parts[0]?.parent ?? `${machineOf(name)}/containers`} instead`
      )
  }

  async #refusePause({ kind, name, parts: [part] }: Target): Promise<void> {
    if (kind !== 'actor' || part === undefined) return
    if (part.thread === mainThread && part.actor !== 'supervisor') throw new Error(`${name} carries out commands and cannot be paused`)
    if (part.actor !== 'container') return
    const report = await this.#cast.runtime.where.of(name)?.report()
    if (report?.actors.some(({ address }) => address === `${name}:shell` || address === `${name}:program`) === true)
      throw new Error(
        `the shell or program of ${name} cannot be paused alone: \`kabuki chaos pause ${part.thread}\` pauses all of its node`
      )
  }

  #links(a: string, b: string | undefined): string[] {
    const ways = this.targets.ways(a, b)
    if (ways.length === 0) throw new Error(`${a} has no link to ${b === undefined ? 'another machine: it is the only one' : 'itself'}`)
    return ways
  }

  // What is done ---------------------------------------------------------------------------------------

  /** Answers how many bytes were lost. */
  async #cutPower(target: Target): Promise<number> {
    const { runtime } = this.#cast
    this.#outages.add(target)
    await Promise.all([runtime.outages.begin(target.threads, target.actors), this.#tellOutages()])
    return runtime.cutPower(target.parts.map(({ address }) => address))
  }

  #tellOutages(): Promise<void> | undefined {
    return this.#cast.silenced?.([...this.#outages].flatMap(({ kind, name }) => (kind === 'machine' ? [name] : [])))
  }

  async #end({ threads, actors, parts }: Target, reason: string): Promise<void> {
    const { runtime } = this.#cast
    const { where } = runtime
    // The end of an outage spares what has been started since.
    const isMeant = (address: string): boolean => reason !== powerLost || where.isSilent(address)
    const alone = actors.filter(isMeant)
    const whole = threads.filter(thread => parts.some(part => part.thread === thread && isMeant(part.address)))
    // What dies is paused no more.
    for (const { address, thread } of parts) if (alone.includes(address) || whole.includes(thread)) this.#pausedActors.delete(address)
    for (const thread of whole) this.#pausedThreads.delete(thread)
    await Promise.all([
      ...alone.map(actor => this.#onceStarted(actor, () => runtime.killActor(actor, reason))),
      ...whole.map(thread => runtime.killThread(thread, reason))
    ])
  }

  /** An actor has its place before its code is loaded. */
  async #onceStarted(actor: string, strike: () => Promise<boolean>): Promise<void> {
    const untilMs = performance.now() + startMsMax
    const { where } = this.#cast.runtime
    const life = where.restartsOf(actor)
    const isComing = (): boolean => where.of(actor) !== undefined && where.restartsOf(actor) === life && performance.now() < untilMs
    while (isComing() && !(await strike())) await sleep(lookMs)
  }

  async #goOn(isMeant: (name: string, fault: Fault) => boolean): Promise<void> {
    const { runtime } = this.#cast
    const taken = (paused: Map<string, Fault>): string[] =>
      [...paused].flatMap(([name, fault]) => (isMeant(name, fault) && paused.delete(name) ? [name] : []))
    for (const thread of taken(this.#pausedThreads)) runtime.resumeThread(thread)
    await Promise.all(taken(this.#pausedActors).map(actor => runtime.resumeActor(actor)))
  }

  #hold(parts: readonly Part[], fault: Fault): ReadonlySet<Held> {
    const held = new Set(parts.map(part => ({ part, fault })))
    for (const one of held) this.#held.set(one.part.address, one)
    this.#supervise('hold', parts)
    return held
  }

  async #release(isMeant: (held: Held) => boolean): Promise<void> {
    const parts = [...this.#held.values()].filter(isMeant).map(({ part }) => part)
    for (const { address } of parts) this.#held.delete(address)
    const addresses = new Set(parts.map(({ address }) => address))
    const over = [...this.#outages].filter(({ kept }) => kept.some(({ address }) => addresses.has(address)))
    for (const outage of over) this.#outages.delete(outage)
    await Promise.all(over.map(outage => this.#end(outage, powerLost)))
    if (over.length > 0) await this.#tellOutages()
    // Another fault may have come meanwhile.
    this.#supervise(
      'release',
      parts.filter(({ address }) => !this.#held.has(address))
    )
    await nextTurn() // Supervisors have theirs: the next fault finds what they start.
  }

  /** Of controllers the supervisor of their manager is told, which outlives the manager. */
  #supervise(type: 'hold' | 'release', parts: readonly Part[]): void {
    for (const parent of new Set(parts.map(part => part.parent))) {
      const children = parts.filter(part => part.parent === parent)
      const addresses = children.map(({ address }) => address)
      const to = this.#cast.supervisorOf(machineOf(addresses[0] as string))
      const body = parent === to ? { addresses } : { addresses, parent }
      const envelope: Envelope = { kind: 'tell', from: 'root/control', to, life: 0, id: 0, type, body, count: 0, stamp: 0 }
      this.#cast.runtime.deliver(envelope)
    }
  }

  #later(ms: number, body: () => Promise<void>): void {
    const timer = setTimeout(() => {
      this.#timers.delete(timer)
      void body().then(this.#cast.released)
    }, ms)
    this.#timers.add(timer)
  }
}

function returnOf({ name, kept }: Target, stayDown: boolean, downMs: number | undefined): string {
  if (stayDown) return `it stays down until \`kabuki chaos resume ${name}\``
  if (downMs !== undefined) return `it comes back in ${formatDuration(downMs)}`
  return kept.length === 0 ? 'its kubelet restarts it if its pod asks for that' : 'its supervisor restarts it'
}
