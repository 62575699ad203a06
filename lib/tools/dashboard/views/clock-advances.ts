// Shows the advances of the cluster's clock on the timeline, in the event list and in the diagrams.
//
// An advance can take a thousandth of a recording or nearly all of it. The timeline gives it a fixed share instead, so
// that the events in it and on both sides of it can be told apart.

import type { ClockAdvance, ClusterHistory, EventRecord } from '../../../observability/history/cluster/index.js'
import { formatDurationUs, type Sentence } from '../../../observability/history/story/index.js'
import type { ActionRecord } from '../../../runtime/trace/index.js'
import type { TimeWindow } from './timeline-marks.js'

/** The share of the timeline's width for one advance, and for all of them together. */
const shareMax = 0.2
const totalShareMax = 0.5

/** The part of the timeline that an advance covers, as fractions of its width. */
export interface AdvanceBand {
  readonly left: number
  readonly width: number
  readonly advance: ClockAdvance
}

/**
 * Maps trace times to places on the timeline. A place is itself a time in the window, so that without an advance the
 * two are equal.
 */
export class TimelineAxis {
  readonly bands: readonly AdvanceBand[]
  /** The times and the places of the window's ends and of each fold's ends. The axis is linear between them. */
  readonly #timesUs: number[]
  readonly #placesUs: number[]

  constructor({ fromUs, toUs }: TimeWindow, advances: readonly ClockAdvance[]) {
    const widthUs = toUs - fromUs
    const visible = advances.filter(advance => advance.untilUs >= fromUs && startOf(advance) <= toUs)
    // A window that begins or ends within an advance is a closer look at it, so that advance stays unfolded.
    const folded = visible.filter(advance => startOf(advance) > fromUs && advance.untilUs <= toUs)
    const restUs = widthUs - sum(folded.map(advance => advance.untilUs - startOf(advance)))
    const clusterUs = restUs + sum(folded.map(({ byUs }) => byUs))
    const shares = folded.map(({ byUs }) => Math.min(shareMax, totalShareMax / folded.length, byUs / clusterUs))
    const restScale = (widthUs * (1 - sum(shares))) / restUs
    this.#timesUs = [fromUs]
    this.#placesUs = [fromUs]
    for (const [index, advance] of folded.entries()) {
      const beforeUs = startOf(advance) - (this.#timesUs.at(-1) as number)
      const leftUs = (this.#placesUs.at(-1) as number) + beforeUs * restScale
      this.#timesUs.push(startOf(advance), advance.untilUs)
      this.#placesUs.push(leftUs, leftUs + (shares[index] as number) * widthUs)
    }
    this.#timesUs.push(toUs)
    this.#placesUs.push(toUs)
    this.bands = visible.map(advance => {
      const left = this.fractionAt(startOf(advance))
      return { left, width: this.fractionAt(advance.untilUs) - left, advance }
    })
  }

  placeOf(us: number): number {
    return interpolate(this.#timesUs, this.#placesUs, us)
  }

  /** Returns how far along the window a time lies, from 0 to 1. */
  fractionAt(us: number): number {
    const fromUs = this.#placesUs[0] as number
    const toUs = this.#placesUs.at(-1) as number
    return Math.max(0, Math.min(1, (this.placeOf(us) - fromUs) / (toUs - fromUs)))
  }

  usAt(placeUs: number): number {
    return interpolate(this.#placesUs, this.#timesUs, placeUs)
  }
}

/** Returns the last moment before the first step. An advance of a single step thus has a length too. */
const startOf = ({ sinceUs }: ClockAdvance): number => sinceUs - 1

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0)

/** A value outside the inputs is returned unchanged. */
function interpolate(inputs: readonly number[], outputs: readonly number[], value: number): number {
  const index = inputs.findIndex(input => input > value)
  if (index < 1) return value
  const fromInput = inputs[index - 1] as number
  const fromOutput = outputs[index - 1] as number
  const slope = ((outputs[index] as number) - fromOutput) / ((inputs[index] as number) - fromInput)
  return Math.round(fromOutput + (value - fromInput) * slope)
}

/** Returns the sentences in time order, with one more at the start of each advance. */
export function withAdvances(sentences: readonly Sentence[], advances: readonly ClockAdvance[]): readonly Sentence[] {
  if (advances.length === 0) return sentences
  return [...advances.map(describeAdvance), ...sentences].sort((a, b) => a.atUs - b.atUs)
}

/** Returns the events in a period, with an action at the start of each advance. */
export function eventsWithAdvances(history: ClusterHistory, fromUs: number, toUs: number): EventRecord[] {
  const actions = history.time.advances.map(actionOf).filter(({ atUs }) => atUs >= fromUs && atUs <= toUs)
  return [...actions, ...history.eventsBetween(fromUs, toUs)].sort((a, b) => a.atUs - b.atUs)
}

function actionOf(advance: ClockAdvance): ActionRecord {
  const text = `The clock advances by ${formatDurationUs(advance.byUs)}`
  return { what: 'deed', atUs: startOf(advance), deed: 'advance', text, targets: [], isHarm: false }
}

function describeAdvance(advance: ClockAdvance): Sentence {
  const { atUs, text } = actionOf(advance)
  return { atUs, text, after: '', sinceUs: undefined, tone: 'plain', subject: '', records: [] }
}
