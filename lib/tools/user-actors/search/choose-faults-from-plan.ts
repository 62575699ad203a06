// Follows a search plan during one run. It chooses the faults to inject at each event, and records the states that the
// run reaches.

import { type ActorFacts, machineOf } from '../../../runtime/actor/index.js'
import type { World } from '../../../runtime/sim/index.js'
import { integerBelow, pick, type Random, seededRandom } from '../../../runtime/std/index.js'
import {
  type ActionName,
  type ActorEvent,
  type EventTracker,
  isMessageAction,
  type StepAction,
  type StepGuide
} from '../fault-steps/index.js'
import { classifyEvent } from './group-similar-events.js'
import type { PlanResult, SearchPlan, SearchRule, StepTemplate } from './search-plan.js'
import { AbstractStates } from './summarize-states-for-coverage.js'

interface EventClass {
  readonly name: string
  readonly kind: ActorEvent['kind']
  readonly rules: readonly SearchRule[]
  count: number
}

/** Decides whether an event releases a held message. */
type ReleaseCondition = (event: ActorEvent, eventClass: EventClass) => boolean

const forMsMax = 3_000
const templateProbability = 0.6
const statesMax = 10_000

export class PlanGuide implements StepGuide {
  readonly #plan: SearchPlan
  readonly #roles: ReadonlyMap<string, string>
  readonly #world: World
  readonly #events: EventTracker
  readonly #random: Random
  readonly #states: AbstractStates
  readonly #classes = new Map<string, EventClass>()
  readonly #reachedStates = new Set<number>()
  readonly #releaseConditions = new Map<ActorEvent, ReleaseCondition>()
  readonly #timersMs = new Map<EventClass, number>()
  readonly #useCounts = new Map<SearchRule, number>()
  #currentClass: EventClass | undefined
  #chosenCount = 0

  constructor(plan: SearchPlan, roles: ReadonlyMap<string, string>, world: World, events: EventTracker) {
    this.#plan = plan
    this.#roles = roles
    this.#world = world
    this.#events = events
    this.#random = seededRandom(plan.choiceSeed)
    this.#states = new AbstractStates(roles)
  }

  get coverage(): Pick<PlanResult, 'states' | 'classes' | 'timersMs'> {
    const classes = [...this.#classes.values()].map(({ name, kind, count }) => [name, kind, count] as const)
    return { states: [...this.#reachedStates], classes, timersMs: [...this.#timersMs.values()] }
  }

  classOf(event: ActorEvent): string {
    return classifyEvent(event, this.#roles.get(event.address) as string)
  }

  /**
   * An actor that is down keeps its last facts in the abstract state, because they affect what it does after its
   * restart.
   */
  handleFacts(address: string, facts: ActorFacts | undefined): void {
    if (!this.#roles.has(address)) return
    this.#states.set(address, ' is up', facts !== undefined)
    for (const name in facts) this.#states.set(address, name, facts[name])
    this.#states.report(this.#recordState)
  }

  choose(event: ActorEvent, canAct: boolean): StepAction | undefined {
    const eventClass = this.#observe(event)
    const { fromUs, untilUs, aims: templates } = this.#plan
    const { nowUs } = this.#world.timeline
    if (!canAct || nowUs < fromUs || nowUs > untilUs) return undefined
    const random = this.#random
    const template = templates?.[this.#chosenCount]
    if (template !== undefined)
      return template.on === eventClass.name && random() < templateProbability
        ? this.#stepFromTemplate(template, event)
        : undefined
    for (const rule of eventClass.rules) {
      const times = this.#useCounts.get(rule) ?? 0
      if (times >= rule.timesMax || random() >= rule.chance) continue
      this.#useCounts.set(rule, times + 1)
      return this.#generateStep(rule.action, event, rule.forMs, rule.release)
    }
    return undefined
  }

  shouldRelease(held: ActorEvent, event: ActorEvent): boolean {
    return this.#releaseConditions.get(held)?.(event, this.#currentClass as EventClass) === true
  }

  #observe(event: ActorEvent): EventClass {
    const { address, kind } = event
    const name = this.classOf(event)
    const eventClass = this.#classes.get(name) ?? {
      name,
      kind,
      rules: this.#plan.rules.filter(({ on }) => name.startsWith(on)),
      count: 0
    }
    if (eventClass.count++ === 0) this.#classes.set(name, eventClass)
    this.#currentClass = eventClass
    if (kind === 'timer') this.#timersMs.set(eventClass, event.value as number)
    if (kind === 'saved') {
      const saved = this.#events.savedFieldsOf(address)
      for (const key in event.value as object) this.#states.set(address, `saved ${key}`, saved[key])
      this.#states.report(this.#recordState)
    }
    return eventClass
  }

  readonly #recordState = (hash: number): void => {
    if (this.#reachedStates.size < statesMax) this.#reachedStates.add(hash)
  }

  #generateStep(
    action: ActionName,
    event: ActorEvent,
    typicalMs: number,
    release?: SearchRule['release']
  ): StepAction | undefined {
    const random = this.#random
    const machine = machineOf(event.address)
    if (isMessageAction(action) && machineOf(event.peer) === machine) return undefined
    const forMs = typicalMs === 1 ? 1 : Math.min(forMsMax, 10 * Math.ceil((typicalMs * (0.5 + random())) / 10))
    const machines = action === 'cut' ? this.#chooseCutMachines(event) : []
    if (action === 'cut' && machines.length === 0) return undefined
    this.#chosenCount++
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
        this.#releaseConditions.set(event, this.#createReleaseCondition(event, release))
        return { action, forMs: Math.min(forMsMax, 3 * forMs) }
      default:
        return { action }
    }
  }

  #stepFromTemplate({ step, until }: StepTemplate, event: ActorEvent): StepAction | undefined {
    const generated = this.#generateStep(step.action, event, 'forMs' in step ? step.forMs : 1)
    if (generated === undefined) return undefined
    if (until !== undefined)
      this.#releaseConditions.set(
        event,
        (_, eventClass) => eventClass.name === until && this.#random() < templateProbability
      )
    const keepsDuration = 'forMs' in step && (step.forMs === 1 || this.#random() < 0.5)
    return keepsDuration ? ({ ...generated, forMs: step.forMs } as StepAction) : generated
  }

  /**
   * Chooses the machines to cut the actor off from: those of actors with the same role, all other machines, or a single
   * one.
   */
  #chooseCutMachines({ address, peer }: ActorEvent): string[] {
    const machinesOf = (addresses: readonly string[]): string[] =>
      [...new Set(addresses.map(machineOf))].filter(other => other !== machineOf(address))
    const all = [...this.#roles.keys()]
    const others = machinesOf(all)
    const peers = machinesOf(all.filter(other => this.#roles.get(other) === this.#roles.get(address)))
    const choice = integerBelow(this.#random, 4)
    if (choice === 0 || others.length === 0) return others
    if (choice < 3 && peers.length > 0) return peers
    return peer === '' ? [pick(this.#random, others)] : machinesOf([peer])
  }

  #createReleaseCondition(
    { address, peer, name }: ActorEvent,
    release: NonNullable<SearchRule['release']>
  ): ReleaseCondition {
    const random = this.#random
    const probability = pick(random, [0.1, 0.3, 1])
    return (event, eventClass) => {
      if (event.address !== peer) return false
      if (release === 'restart') return event.kind === 'start'
      if (release === 'rare event') return random() * eventClass.count < probability
      if (release === 'next request')
        return event.kind === 'send' && name.startsWith(event.name) && random() < probability
      return (
        event.kind === 'receive' && (event.peer === address) === (release === 'overtaken') && random() < probability
      )
    }
  }
}
