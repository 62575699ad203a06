// Finds when a component started and exited, from the entries of its supervisor.

import type { ComponentEntry } from '../../../runtime/trace/index.js'
import type { Recorded } from './history.js'

type LifeEvent = Recorded<ComponentEntry>

const isExit = ({ entry }: LifeEvent): boolean => entry.event === 'exited'
const isStart = ({ entry }: LifeEvent): boolean => entry.event === 'started' || entry.event === 'restarted'

export class ComponentLives {
  readonly #events = new Map<string, LifeEvent[]>()

  add(event: LifeEvent): void {
    if (isExit(event) || isStart(event)) this.#events.getOrInsert(event.entry.component, []).push(event)
  }

  get addresses(): string[] {
    return [...this.#events.keys()]
  }

  lastStart(address: string, position: number): LifeEvent | undefined {
    return this.#events.get(address)?.findLast(event => isStart(event) && event.position < position)
  }

  /** Returns the exit that ended the incarnation that ran at a position. */
  exitAfter(address: string, position: number): LifeEvent | undefined {
    return this.#events.get(address)?.find(event => isExit(event) && event.position > position)
  }

  /** Whether one incarnation may have run at both positions. */
  survives(address: string, from: number, to: number): boolean {
    const last = this.#events.get(address)?.findLast(({ position }) => position < to)
    return last === undefined || (isStart(last) && last.position < from)
  }
}
