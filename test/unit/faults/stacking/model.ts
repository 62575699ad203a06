// Generates overlapping faults, heals and restarts from a seed, and predicts their effects. The model is a plain list
// of causes and shares no code with lib/faults. An effect is present while any of its causes is in the list.

import { integerBelow, type Random, seededRandom } from '../../../../lib/runtime/std/index.js'

export interface ActorPlacement {
  readonly address: string
  readonly thread: string
}

/** Each step starts at a multiple of this time. A timed fault ends shortly before a later step. */
export const stepMs = 120_000
export const hourMs = 3_600_000

interface Cause {
  readonly id: string
  readonly untilStep: number
  readonly effect: 'down' | 'paused' | 'cut' | 'delay' | 'offset' | 'unwritable'
  /** An actor address, a directed link such as `a>b`, or a machine. */
  readonly on: string
  readonly amount: number
}

const machineOf = (address: string): string => address.split('/')[0] as string
const stopsActor = ({ effect }: Cause): boolean => effect === 'down' || effect === 'paused'

export class FaultModel {
  readonly #actors: readonly ActorPlacement[]
  readonly #machines: readonly string[]
  readonly #random: Random
  #causes: Cause[] = []
  #step = 0

  constructor(actors: readonly ActorPlacement[], seed: number) {
    this.#actors = actors
    this.#machines = [...new Set(actors.map(({ address }) => machineOf(address)))]
    this.#random = seededRandom(seed)
  }

  isRunning(address: string): boolean {
    return this.#sum('down', address) + this.#sum('paused', address) === 0
  }

  /** Returns the minimum round-trip time, or undefined if a round trip never completes. */
  roundTripMs(first: string, other: string): number | undefined {
    const links = [`${machineOf(first)}>${machineOf(other)}`, `${machineOf(other)}>${machineOf(first)}`]
    if (!this.isRunning(first) || !this.isRunning(other) || links.some(link => this.#sum('cut', link) > 0))
      return undefined
    return links.reduce((sum, link) => sum + this.#sum('delay', link), 0)
  }

  offsetMs(address: string): number {
    return this.#sum('offset', machineOf(address))
  }

  canWrite(address: string): boolean {
    return this.#sum('unwritable', machineOf(address)) === 0
  }

  /** Generates the next command and applies its effects to the model. */
  next(): object {
    this.#step++
    this.#causes = this.#causes.filter(({ untilStep }) => untilStep > this.#step)
    const roll = this.#random()
    return (roll < 0.15 ? this.#randomRestart() : roll < 0.4 ? this.#randomHeal() : undefined) ?? this.#randomFault()
  }

  #randomFault(): object {
    const id = `f${this.#step}`
    const steps = this.#pick([1, 1, 2, 4, undefined])
    const add = (effect: Cause['effect'], affected: readonly string[], amount = 1): void => {
      for (const on of affected)
        this.#causes.push({ id, untilStep: this.#step + (steps ?? Number.POSITIVE_INFINITY), effect, on, amount })
    }
    const common = { id, ...(steps !== undefined && { forMs: steps * stepMs - 1_000 }) }
    const action = this.#pick([
      'kill',
      'kill',
      'pause',
      'pause',
      'cut',
      'lose',
      'slow',
      'skew',
      'jump',
      'fill-disk',
      'fail-disk'
    ])
    if (action === 'kill' || action === 'pause') {
      const target = this.#pickTarget()
      add(action === 'kill' ? 'down' : 'paused', this.#actorsIn(target))
      const options = action === 'kill' ? { stayDown: steps === undefined, power: this.#random() < 0.4 } : {}
      return { ...common, action, targets: [target], ...options }
    }
    if (action === 'cut' || action === 'lose' || action === 'slow') {
      const [targets, oneWay, delayMs] = [this.#pickLinkEnds(), this.#random() < 0.3, this.#pick([20, 40])]
      add(action === 'slow' ? 'delay' : 'cut', this.#linksBetween(targets, oneWay), action === 'slow' ? delayMs : 1)
      return {
        ...common,
        action,
        targets,
        oneWay,
        ...(action === 'slow' && { delayMs }),
        ...(action === 'lose' && { share: 1 })
      }
    }
    const machine = this.#pick(this.#machines)
    if (action === 'skew' || action === 'jump') {
      const byMs = this.#pick(action === 'skew' ? [-2, 1, 4] : [1, 2]) * hourMs
      add('offset', [machine], byMs)
      return { ...common, action, targets: [machine], byMs }
    }
    add('unwritable', [machine])
    return { ...common, action, targets: [machine] }
  }

  /**
   * A restart does not end any fault. Returns undefined if the target is already down, because the restart would be
   * rejected.
   */
  #randomRestart(): object | undefined {
    const target = this.#pickTarget()
    if (this.#actorsIn(target).every(address => this.#sum('down', address) > 0)) return undefined
    return { action: 'kill', targets: [target], power: this.#random() < 0.3 }
  }

  #randomHeal(): object | undefined {
    const end = (command: object, isEnded: (cause: Cause) => boolean): object => {
      this.#causes = this.#causes.filter(cause => !isEnded(cause))
      return command
    }
    const method = this.#pick(['id', 'id', 'id', 'resume', 'resume', 'heal', 'heal', 'everything'])
    if (this.#causes.length === 0) return undefined
    if (method === 'id') {
      const { id } = this.#pick(this.#causes)
      return end({ action: 'heal', targets: [id] }, cause => cause.id === id)
    }
    if (method === 'resume') {
      const target = this.#pickTarget()
      return end(
        { action: 'resume', targets: [target] },
        cause => stopsActor(cause) && this.#actorsIn(target).includes(cause.on)
      )
    }
    if (method === 'heal') {
      const targets = this.#pickLinkEnds()
      const affected = [...this.#linksBetween(targets, false), ...(targets.length === 1 ? targets : [])]
      return end({ action: 'heal', targets }, ({ on }) => affected.includes(on))
    }
    const scope = this.#pick(['resume', 'heal', 'all'])
    if (scope === 'all') return end({ action: 'heal', all: true }, () => true)
    return end({ action: scope }, cause => stopsActor(cause) === (scope === 'resume'))
  }

  #pickTarget(): string {
    const { address, thread } = this.#pick(this.#actors)
    return this.#pick([address, thread, machineOf(address)])
  }

  #actorsIn(name: string): string[] {
    return this.#actors
      .filter(({ address, thread }) => [address, thread, machineOf(address)].includes(name))
      .map(({ address }) => address)
  }

  #pickLinkEnds(): string[] {
    const first = this.#pick(this.#machines)
    return this.#random() < 0.5 ? [first] : [first, this.#pick(this.#machines.filter(name => name !== first))]
  }

  #linksBetween([first, other]: readonly string[], isOneWay: boolean): string[] {
    const others = this.#machines.filter(name => name !== first && (other ?? name) === name)
    return others.flatMap(name => (isOneWay ? [`${first}>${name}`] : [`${first}>${name}`, `${name}>${first}`]))
  }

  #sum(effect: Cause['effect'], on: string): number {
    return this.#causes.reduce((sum, cause) => sum + (cause.effect === effect && cause.on === on ? cause.amount : 0), 0)
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[integerBelow(this.#random, choices.length)] as T
  }
}
