// Describes a run as a list of sentences that cover its steps, their consequences, and the last changes of the actors' facts.

import type { ActorEvent } from './events.js'
import { releaseSentence, restartSentence, sentenceOf, showSentence } from './sentences.js'
import type { Step } from './step.js'

export interface TakenStep {
  step: Step
  readonly atUs: number
  readonly event: ActorEvent
  releasedUs?: number
  releasedBy?: ActorEvent
}

/** One line in the description of a run. */
export interface StoryLine {
  readonly atUs: number
  readonly text: string
  /** This is false for a consequence of a step, such as a restart. */
  readonly isFault: boolean
}

/** The start of an actor, or a change of one of its facts. */
export interface Change {
  readonly atUs: number
  readonly event: ActorEvent
}

const showsMax = 30
/** Consecutive changes of one actor within this time are merged into one line. */
const togetherUs = 1_000

export function storyOf(
  taken: readonly TakenStep[],
  changes: readonly Change[],
  untilUs: number,
  nameOf: (address: string) => string
): StoryLine[] {
  const line = (atUs: number, text: string, isFault = false): StoryLine => ({ atUs, text, isFault })
  const shows = grouped(changes.filter(({ atUs, event }) => event.kind === 'show' && atUs <= untilUs))
  const earlier = shows.splice(0, Math.max(0, shows.length - showsMax))
  const restarts = changes.filter(({ event }) => event.kind === 'start' && event.nth > 1)
  const lines = [
    ...earlier.slice(-1).map(({ atUs }) => line(atUs, `(${earlier.length} earlier changes of facts omitted)`)),
    ...shows.map(({ atUs, address, facts }) => line(atUs, showSentence(nameOf(address), facts))),
    ...restarts.map(({ atUs, event }) => line(atUs, restartSentence(event, nameOf))),
    ...taken.flatMap(({ step, event, atUs, releasedUs }) => [
      line(atUs, sentenceOf(step, event, nameOf), true),
      ...(releasedUs === undefined ? [] : [line(releasedUs, releaseSentence(step, event, nameOf))])
    ])
  ]
  return lines.filter(({ atUs }) => atUs <= untilUs).sort((a, b) => a.atUs - b.atUs)
}

interface Group {
  atUs: number
  readonly address: string
  readonly facts: Map<string, unknown>
}

function grouped(changes: readonly Change[]): Group[] {
  const groups: Group[] = []
  for (const { atUs, event } of changes) {
    const last = groups.at(-1)
    if (last?.address === event.address && atUs - last.atUs < togetherUs) {
      last.facts.set(event.name, event.value)
      last.atUs = atUs
    } else groups.push({ atUs, address: event.address, facts: new Map([[event.name, event.value]]) })
  }
  return groups
}
