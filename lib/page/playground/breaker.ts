// Breaker: what actions come to in a simulated world: the same as `kabuki chaos` does to a cluster that runs.
//
// What is killed comes back by its supervisor, unless it is to stay down; a machine takes a while to start again. Meanwhile whoever asks it hears
// at once that nobody is there, unless it has no power: then there is only silence.

import type { Ref } from '../../runtime/actor/index.js'
import { type Client, heal, inject, powerLost, rootMachine, type World, type WorldChange } from '../../runtime/sim/index.js'
import type { Action } from '../actions/index.js'
import type { PlaygroundMachine } from './playground.js'

/** Of a supervisor: what it is asked here. */
interface SupervisorProtocol {
  hold(held: { readonly addresses: readonly string[]; readonly parent?: string }): void
  release(held: { readonly addresses: readonly string[]; readonly parent?: string }): void
}

type Harm = Exclude<Action, { readonly deed: 'apply' | 'remove' }>
type Part = 'machine' | 'thread' | 'actor'

const machineStartMs = 500
/** After a loss of power. Longer than the store waits for its leader, as every real boot is. */
const bootMs = 1_000

export class Breaker {
  readonly #world: World
  readonly #client: Client
  readonly #machines: readonly PlaygroundMachine[]
  readonly #starts = new Map<string, object>() // Machines that are down and threads without power, each with the death it comes of.
  readonly #heldControllers = new Set<string>()

  constructor(world: World, client: Client, machines: readonly PlaygroundMachine[]) {
    this.#world = world
    this.#client = client
    this.#machines = machines.filter(({ name }) => name !== rootMachine)
  }

  /** Why it cannot be done, if it cannot. */
  refusalOf(action: Action): string | undefined {
    if (action.deed === 'apply' || action.deed === 'remove') return undefined
    const { target } = action
    const other = 'other' in action ? action.other : undefined
    if (action.deed === 'kill' || action.deed === 'pause' || action.deed === 'resume') {
      const part = this.#partOf(action.target)
      if (part === undefined) return `There is no actor, thread or machine ${action.target}.`
      if (action.deed === 'resume') return undefined
      if (this.#starts.has(machineIn(action.target))) return `${machineIn(action.target)} is down already.`
      if (part !== 'machine' && !this.#world.lives(action.target) && !(action.deed === 'kill' && action.stayDown === true))
        return `${action.target} is down already.`
      const isPower = action.deed === 'kill' && action.power === true
      return isPower && part === 'actor' ? `${action.target} has no power of its own: cut that of ${machineIn(action.target)}.` : undefined
    }
    for (const name of [target, other])
      if (name !== undefined && !this.#isMachine(name)) return `There is no machine ${name}: ${this.#names().join(', ')}.`
    return target !== undefined && target === other ? 'A machine has no link to itself.' : undefined
  }

  /** Does it, and says what comes next. */
  perform(action: Harm): string {
    switch (action.deed) {
      case 'kill':
        return this.#kill(action.target, action.power === true, action.stayDown === true)
      case 'pause':
        inject(this.#world, faultOn('pause', this.#partOf(action.target) ?? 'actor', action.target))
        return `${action.target} stands still until you let it go on.`
      case 'resume':
        return this.#resume(action.target)
      case 'cut':
        for (const [from, to] of this.#ways(action)) inject(this.#world, { fault: 'cut', from, to })
        return `Nothing gets through between ${action.target} and ${action.other ?? 'all others'} until you heal it.`
      case 'slow':
        for (const [from, to] of this.#ways(action))
          inject(this.#world, { fault: 'slow', from, to, factor: this.#factor(from, to, action.delayMs) })
        return `What ${action.target} and ${action.other ?? 'all others'} tell each other takes ${action.delayMs} ms longer.`
      case 'heal':
        return this.#heal(action)
    }
  }

  #kill(target: string, power: boolean, stayDown: boolean): string {
    const part = this.#partOf(target) ?? 'actor'
    const takesTime = part === 'machine' || power
    if (stayDown || takesTime) this.#supervise('hold', target)
    if (part === 'machine') inject(this.#world, { fault: 'crashMachine', machine: target, power })
    else if (power) this.#world.killThread(target, powerLost)
    else inject(this.#world, faultOn('crash', part, target))
    if (part === 'machine' && !power) this.#world.restartMachine(target)
    const death = {}
    if (takesTime || this.#starts.has(target)) this.#starts.set(target, death)
    if (stayDown) return `${target} stays down until you let it go on.`
    if (!takesTime) return `${target} is started again by its supervisor.`
    const downMs = power ? bootMs : machineStartMs
    this.#world.at(this.#world.nowMs + downMs, () => {
      if (this.#starts.get(target) === death) this.#start(target)
    })
    return `${target} starts again in ${downMs / 1000} s.`
  }

  /** With all that is in it. */
  #start(target: string): void {
    if (!this.#starts.delete(target)) return
    if (this.#isMachine(target)) inject(this.#world, { fault: 'restartMachine', machine: target })
    for (const thread of this.#starts.keys()) if (machineIn(thread) === target) this.#starts.delete(thread)
    this.#world.notices.powered(target)
    this.#supervise('release', target)
  }

  #resume(target: string): string {
    const part = this.#partOf(target) ?? 'actor'
    const isMeant = (address: string): boolean => [machineIn(address), managerOf(address)].includes(target)
    for (const name of [...this.#starts.keys()])
      if (name === machineIn(target) || name === target || machineIn(name) === target) this.#start(name)
    this.#supervise('release', target)
    inject(this.#world, faultOn('resume', part, target))
    for (const address of [...this.#heldControllers].filter(isMeant)) this.#supervise('release', address)
    for (const address of [...this.#world.addresses()])
      if (this.#isController(address) && isMeant(address)) inject(this.#world, faultOn('resume', 'actor', address))
    return `${target} goes on.`
  }

  #heal({ target, other }: { readonly target?: string; readonly other?: string }): string {
    if (target !== undefined) {
      for (const [from, to] of this.#ways({ target, ...(other === undefined ? {} : { other }) })) {
        inject(this.#world, { fault: 'heal', from, to })
        inject(this.#world, { fault: 'slow', from, to, factor: 1 })
      }
      return `${target} and ${other ?? 'all others'} reach each other again.`
    }
    for (const name of this.#starts.keys()) this.#world.notices.powered(name)
    this.#starts.clear()
    heal(this.#world)
    for (const name of [...this.#names(), ...this.#heldControllers]) this.#supervise('release', name)
    return 'All machines run, and reach each other.'
  }

  // Who is meant ----------------------------------------------------------------------------------------

  #partOf(target: string): Part | undefined {
    if (this.#isMachine(target)) return 'machine'
    const machine = machineIn(target)
    if (!this.#isMachine(machine)) return undefined
    const threads = this.#world.machineNamed(machine)?.threads
    if (threads?.has(target) === true) return 'thread'
    return this.#world.lives(target) || this.#heldControllers.has(target) || this.#components(machine).includes(target)
      ? 'actor'
      : undefined
  }

  #names(): string[] {
    return this.#machines.map(({ name }) => name)
  }

  #isMachine(name: string): boolean {
    return this.#machines.some(machine => machine.name === name)
  }

  /** What its supervisor keeps alive there. */
  #components(machine: string): string[] {
    return this.#machines.find(({ name }) => name === machine)?.children.map(({ address }) => address) ?? []
  }

  /** Containers are simulated here, so whoever is no component is a controller. */
  #isController(target: string): boolean {
    return !this.#isMachine(target) && this.#isMachine(machineIn(target)) && !this.#components(machineIn(target)).includes(target)
  }

  #supervise(what: 'hold' | 'release', target: string): void {
    const machine = machineIn(target)
    const supervisor = `${rootMachine}/${machine}` as string as Ref<SupervisorProtocol>
    if (!this.#isController(target)) {
      this.#client.tell(supervisor, what, { addresses: target === machine ? this.#components(machine) : [target] })
      return
    }
    if (what === 'hold') this.#heldControllers.add(target)
    else this.#heldControllers.delete(target)
    this.#client.tell(supervisor, what, { addresses: [target], parent: managerOf(target) })
  }

  /** Both ways between two machines, or between one and all others. */
  #ways({ target, other }: { readonly target: string; readonly other?: string }): (readonly [string, string])[] {
    const others = other === undefined ? this.#names().filter(name => name !== target) : [other]
    return others.flatMap(name => [[target, name] as const, [name, target] as const])
  }

  #factor(from: string, to: string, delayMs: number): number {
    return 1 + (delayMs * 1000) / this.#world.network.lane(from, to).baseUs
  }
}

const machineIn = (target: string): string => target.split('/', 1)[0] ?? ''

const managerOf = (controller: string): string => `${machineIn(controller)}/controller-manager`

function faultOn(what: 'crash' | 'pause' | 'resume', part: Part, name: string): WorldChange {
  if (part === 'thread') return { fault: `${what}Thread`, thread: name }
  if (part === 'actor') return { fault: `${what}Actor`, actor: name }
  return what === 'crash' ? { fault: 'crashMachine', machine: name, power: false } : { fault: `${what}Machine`, machine: name }
}
