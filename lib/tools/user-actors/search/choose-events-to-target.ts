// Records the event classes seen in earlier runs, and chooses among them the targets for new rules.

import type { Random } from '../../../runtime/std/index.js'
import { type ActionName, type EventKind, isMessageAction } from '../fault-steps/index.js'
import { actionsByEventKind } from './fault-bounds.js'
import { classTypePrefix, followsChange, isLateSave } from './group-similar-events.js'
import type { PlanResult } from './search-plan.js'
import { pickWeighted } from './weighted-choice.js'

interface Target {
  readonly on: string
  readonly kind: EventKind
  readonly weight: number
  /**
   * Whether the actor has changed its state at such an event, judging by its saves and facts. A crash could then lose
   * that change.
   */
  hasChanged: boolean
  events: number
  runs: number
}

/**
 * Sends and saves weigh most, because a fault at most other moments is equivalent to one right after a send or a save.
 */
const weights: Readonly<Record<EventKind, number>> = {
  send: 3,
  saved: 3,
  show: 1,
  timer: 1,
  start: 0.5,
  saving: 0.4,
  receive: 0.3
}
/** A turn that sends before it saves is a likely source of bugs. */
const lateSaveWeight = 6
const targetsMax = 1_000

export class RuleTargets {
  readonly #targets = new Map<string, Target>()
  #runs = 0

  recordRun(classes: PlanResult['classes']): void {
    this.#runs++
    const seen = new Set<Target>()
    for (const [name, kind, count] of classes)
      for (const on of [name, classTypePrefix(name)]) {
        const weight = isLateSave(on) ? lateSaveWeight : weights[kind]
        const target = this.#targets.get(on) ?? { on, kind, weight, hasChanged: false, events: 0, runs: 0 }
        if (this.#targets.size < targetsMax) this.#targets.set(on, target)
        target.events += count
        target.hasChanged ||= followsChange(name) || kind === 'saving' || kind === 'saved' || kind === 'show'
        seen.add(target)
      }
    for (const target of seen) target.runs++
  }

  /**
   * Prefers classes that occur in many runs. With `prefersRare`, it also prefers classes that occur only a few times
   * per run, such as a vote rather than a heartbeat.
   */
  choose(random: Random, action: ActionName, prefersRare: boolean): string | undefined {
    const candidates = [...this.#targets.values()].filter(({ kind }) => actionsByEventKind[kind].includes(action))
    const weightOf = ({ weight, events, runs, hasChanged }: Target): number => {
      const baseWeight = weight * Math.min(runs, this.#runs / 3) * (hasChanged || isMessageAction(action) ? 1 : 0.3)
      return prefersRare ? baseWeight / Math.sqrt(3 + events / runs) : baseWeight
    }
    return pickWeighted(random, candidates, weightOf)?.on
  }
}
