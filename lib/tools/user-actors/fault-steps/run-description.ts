// Describes a run as a list of sentences that cover its fault steps, their consequences, and the last changes of the
// actors' published facts.

import type { ActorEvent } from './event-tracker.js'
import type { FaultStep } from './event-triggered-fault.js'
import { describeFacts, describeRelease, describeRestart, describeStep } from './step-descriptions.js'

export interface TakenStep {
  step: FaultStep
  readonly atUs: number
  readonly event: ActorEvent
  releasedUs?: number
  releasedBy?: ActorEvent
}

/** One line in the description of a run. */
export interface StoryLine {
  readonly atUs: number
  readonly text: string
  /**
   * This is true only for the line of a fault step. It is false for a restart, a released message or a change of
   * published facts.
   */
  readonly isFault: boolean
}

/** The start of an actor, or a change of one of its facts. */
export interface FactChange {
  readonly atUs: number
  readonly event: ActorEvent
}

const factLinesMax = 30
/** Consecutive changes of one actor within this time are merged into one line. */
const groupingWindowUs = 1_000

export function buildStory(
  taken: readonly TakenStep[],
  changes: readonly FactChange[],
  untilUs: number,
  nameOf: (address: string) => string
): StoryLine[] {
  const line = (atUs: number, text: string, isFault = false): StoryLine => ({ atUs, text, isFault })
  const factGroups = groupChanges(changes.filter(({ atUs, event }) => event.kind === 'show' && atUs <= untilUs))
  const earlier = factGroups.splice(0, Math.max(0, factGroups.length - factLinesMax))
  const restarts = changes.filter(({ event }) => event.kind === 'start' && event.nth > 1)
  const lines = [
    ...earlier.slice(-1).map(({ atUs }) => line(atUs, `(${earlier.length} earlier changes of facts omitted)`)),
    ...factGroups.map(({ atUs, address, facts }) => line(atUs, describeFacts(nameOf(address), facts))),
    ...restarts.map(({ atUs, event }) => line(atUs, describeRestart(event, nameOf))),
    ...taken.flatMap(({ step, event, atUs, releasedUs }) => [
      line(atUs, describeStep(step, event, nameOf), true),
      ...(releasedUs === undefined ? [] : [line(releasedUs, describeRelease(step, event, nameOf))])
    ])
  ]
  return lines.filter(({ atUs }) => atUs <= untilUs).sort((a, b) => a.atUs - b.atUs)
}

interface Group {
  atUs: number
  readonly address: string
  readonly facts: Map<string, unknown>
}

function groupChanges(changes: readonly FactChange[]): Group[] {
  const groups: Group[] = []
  for (const { atUs, event } of changes) {
    const last = groups.at(-1)
    if (last?.address === event.address && atUs - last.atUs < groupingWindowUs) {
      last.facts.set(event.name, event.value)
      last.atUs = atUs
    } else groups.push({ atUs, address: event.address, facts: new Map([[event.name, event.value]]) })
  }
  return groups
}
