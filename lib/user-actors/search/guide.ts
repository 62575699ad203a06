// Follows a search plan during one run. It chooses the faults to inject at each event, and records the states that the run reaches.

import { type Facts, machineOf } from '../../runtime/actor/index.js'
import type { World } from '../../runtime/sim/index.js'
import { integerBelow, pick, type Random, seededRandom } from '../../runtime/std/index.js'
import { type ActionName, type ActorEvent, type Events, type Guide, isOfMessage, type StepAction } from '../steps/index.js'
import { classOf } from './classes.js'
import type { Aim, Plan, PlanResult, Rule } from './plan.js'
import { States } from './states.js'

interface EventClass {
  readonly name: string
  readonly kind: ActorEvent['kind']
  readonly rules: readonly Rule[]
  count: number
}

/** Decides whether an event releases a held message. */
type Release = (event: ActorEvent, of: EventClass) => boolean

const forMsMax = 3_000
const aimChance = 0.6
const statesMax = 10_000

export class PlanGuide implements Guide {
  readonly #plan: Plan
  readonly #roles: ReadonlyMap<string, string>
  readonly #world: World
  readonly #events: Events
  readonly #random: Random
  readonly #states: States
  readonly #classes = new Map<string, EventClass>()
  readonly #reached = new Set<number>()
  readonly #releases = new Map<ActorEvent, Release>()
  readonly #timersMs = new Map<EventClass, number>()
  readonly #times = new Map<Rule, number>()
  #class: EventClass | undefined
  #chosen = 0

  constructor(plan: Plan, roles: ReadonlyMap<string, string>, world: World, events: Events) {
    this.#plan = plan
    this.#roles = roles
    this.#world = world
    this.#events = events
    this.#random = seededRandom(plan.choiceSeed)
    this.#states = new States(roles)
  }

  get coverage(): Pick<PlanResult, 'states' | 'classes' | 'timersMs'> {
    const classes = [...this.#classes.values()].map(({ name, kind, count }) => [name, kind, count] as const)
    return { states: [...this.#reached], classes, timersMs: [...this.#timersMs.values()] }
  }

  classOf(event: ActorEvent): string {
    return classOf(event, this.#roles.get(event.address) as string)
  }

  /** An actor that is down keeps its last facts in the abstract state, because they affect what it does after its restart. */
  shown(address: string, facts: Facts | undefined): void {
    if (!this.#roles.has(address)) return
    this.#states.set(address, ' is up', facts !== undefined)
    for (const name in facts) this.#states.set(address, name, facts[name])
    this.#states.report(this.#reach)
  }

  choose(event: ActorEvent, isFree: boolean): StepAction | undefined {
    const of = this.#observe(event)
    const { fromUs, untilUs, aims } = this.#plan
    const { nowUs } = this.#world.timeline
    if (!isFree || nowUs < fromUs || nowUs > untilUs) return undefined
    const random = this.#random
    const aim = aims?.[this.#chosen]
    if (aim !== undefined) return aim.on === of.name && random() < aimChance ? this.#aimed(aim, event) : undefined
    for (const rule of of.rules) {
      const times = this.#times.get(rule) ?? 0
      if (times >= rule.timesMax || random() >= rule.chance) continue
      this.#times.set(rule, times + 1)
      return this.#stepOf(rule.action, event, rule.forMs, rule.release)
    }
    return undefined
  }

  releases(held: ActorEvent, event: ActorEvent): boolean {
    return this.#releases.get(held)?.(event, this.#class as EventClass) === true
  }

  #observe(event: ActorEvent): EventClass {
    const { address, kind } = event
    const name = this.classOf(event)
    const of = this.#classes.get(name) ?? { name, kind, rules: this.#plan.rules.filter(({ on }) => name.startsWith(on)), count: 0 }
    if (of.count++ === 0) this.#classes.set(name, of)
    this.#class = of
    if (kind === 'timer') this.#timersMs.set(of, event.value as number)
    if (kind === 'saved') {
      const saved = this.#events.savedOf(address)
      for (const key in event.value as object) this.#states.set(address, `saved ${key}`, saved[key])
      this.#states.report(this.#reach)
    }
    return of
  }

  readonly #reach = (hash: number): void => {
    if (this.#reached.size < statesMax) this.#reached.add(hash)
  }

  #stepOf(action: ActionName, event: ActorEvent, usualMs: number, release?: Rule['release']): StepAction | undefined {
    const random = this.#random
    const machine = machineOf(event.address)
    if (isOfMessage(action) && machineOf(event.peer) === machine) return undefined
    const forMs = usualMs === 1 ? 1 : Math.min(forMsMax, 10 * Math.ceil((usualMs * (0.5 + random())) / 10))
    const machines = action === 'cut' ? this.#sideOf(event) : []
    if (action === 'cut' && machines.length === 0) return undefined
    this.#chosen++
    switch (action) {
      case 'kill':
      case 'power':
      case 'pause':
        return { action, forMs }
      case 'cut':
        return { action, forMs, machines }
      case 'hold':
      case 'repeat':
        if (release === undefined) return { action, forMs }
        this.#releases.set(event, this.#releaseOf(event, release))
        return { action, forMs: Math.min(forMsMax, 3 * forMs) }
      default:
        return { action }
    }
  }

  #aimed({ step, until }: Aim, event: ActorEvent): StepAction | undefined {
    const drawn = this.#stepOf(step.action, event, 'forMs' in step ? step.forMs : 1)
    if (drawn === undefined) return undefined
    if (until !== undefined) this.#releases.set(event, (_, of) => of.name === until && this.#random() < aimChance)
    const keepsTime = 'forMs' in step && (step.forMs === 1 || this.#random() < 0.5)
    return keepsTime ? ({ ...drawn, forMs: step.forMs } as StepAction) : drawn
  }

  /** Chooses the machines to cut the actor off from: those of actors with the same role, all other machines, or a single one. */
  #sideOf({ address, peer }: ActorEvent): string[] {
    const machinesOf = (addresses: readonly string[]): string[] =>
      [...new Set(addresses.map(machineOf))].filter(one => one !== machineOf(address))
    const all = [...this.#roles.keys()]
    const others = machinesOf(all)
    const peers = machinesOf(all.filter(one => this.#roles.get(one) === this.#roles.get(address)))
    const way = integerBelow(this.#random, 4)
    if (way === 0 || others.length === 0) return others
    if (way < 3 && peers.length > 0) return peers
    return peer === '' ? [pick(this.#random, others)] : machinesOf([peer])
  }

  #releaseOf({ address, peer, name }: ActorEvent, release: NonNullable<Rule['release']>): Release {
    const random = this.#random
    const chance = pick(random, [0.1, 0.3, 1])
    return (event, of) => {
      if (event.address !== peer) return false
      if (release === 'restart') return event.kind === 'start'
      if (release === 'rare event') return random() * of.count < chance
      if (release === 'next request') return event.kind === 'send' && name.startsWith(event.name) && random() < chance
      return event.kind === 'receive' && (event.peer === address) === (release === 'overtaken') && random() < chance
    }
  }
}
