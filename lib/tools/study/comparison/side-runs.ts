// Keeps what a comparison needs of the runs of one side.
//
// A history is large, so one is kept only while its seed is the lowest that has some occurrence. What is kept does not
// depend on the order in which the runs finish.

import {
  type ChangeSeries,
  type ChangeTimes,
  changeTimesOf,
  describeOccurrence,
  endStateOf,
  explainOccurrence,
  type Occurrence,
  type Outline,
  outlineOf,
  waitsAtEnd,
  withoutCounterparts
} from '../../../observability/history/compare/index.js'
import { type ComponentState, History, type Step } from '../../../observability/history/why/index.js'
import { assert } from '../../../runtime/std/index.js'
import type { Wait } from '../report/index.js'
import type { RunSummary } from '../run-summary.js'

export interface ComparedRun {
  readonly seed: number
  /** When each kind of change occurred, from the first step. */
  readonly timesMs: ChangeTimes
  /** The object of each of those occurrences. */
  readonly objects: ReadonlyMap<string, readonly string[]>
  readonly lastedMs: number
  /** How many objects of each group are in each state after the last step. */
  readonly endCounts: ReadonlyMap<string, ReadonlyMap<string, number>>
  readonly probes: RunSummary['probes']
}

/** One run's occurrence of a change. */
export interface Example {
  readonly seed: number
  /** The position of its record in the history. */
  readonly position: number
  readonly object: string
  readonly text: string
  /** The steps' times are measured from the first step of the run. */
  explain(): Step[]
}

interface KeptRun {
  readonly seed: number
  readonly history: History
  readonly components: readonly ComponentState[]
  readonly startedMs: number
  readonly stepsEndedMs: number
  readonly outline: Outline
}

const mapValues = <K, V, R>(map: ReadonlyMap<K, V>, convert: (value: V) => R): Map<K, R> =>
  new Map([...map].map(([key, value]) => [key, convert(value)]))

export class SideRuns {
  readonly #runs: ComparedRun[] = []
  /** For each kind of change, the run that illustrates each of its occurrences. */
  readonly #examples = new Map<string, KeptRun[]>()
  /** For each group and state, the run and the object that illustrate that ending. */
  readonly #endExamples = new Map<string, { readonly run: KeptRun; readonly object: string }>()

  get runs(): ComparedRun[] {
    return this.#runs.toSorted((a, b) => a.seed - b.seed)
  }

  /** The seeds of the runs that can illustrate a change. */
  get exampleSeeds(): number[] {
    return [...new Set([...this.#examples.values()].flat())].map(({ seed }) => seed)
  }

  /** A run without a verdict is left out, because it would seem to lack every change after its end. */
  add({ seed, result, history: recorded, probes }: RunSummary): void {
    if (recorded === undefined || result === 'error') return
    const { records, components, startedMs, stepsEndedMs, nowMs } = recorded
    const history = new History(records)
    const outline = outlineOf(history, { fromMs: startedMs, untilMs: nowMs })
    const timesMs = changeTimesOf(outline)
    const objects = mapValues(outline, occurrences => occurrences.map(({ object }) => object))
    const endState = endStateOf(history.until(stepsEndedMs))
    const endCounts = mapValues(endState, states => mapValues(states, ({ length }) => length))
    this.#runs.push({ seed, timesMs, objects, lastedMs: nowMs - startedMs, endCounts, probes })
    const kept = { seed, history, components, startedMs, stepsEndedMs, outline }
    for (const [key, occurrences] of outline) {
      const examples = this.#examples.getOrInsert(key, [])
      for (const index of occurrences.keys()) if (seed <= (examples[index]?.seed ?? seed)) examples[index] = kept
    }
    for (const [group, states] of endState)
      for (const [state, [object = '']] of states)
        if (seed <= (this.#endExamples.get(`${group} ${state}`)?.run.seed ?? seed))
          this.#endExamples.set(`${group} ${state}`, { run: kept, object })
  }

  /** Returns what one object of a group waits for in this state, after the last step. */
  waitsOf(group: string, state: string): Wait[] {
    const example = this.#endExamples.get(`${group} ${state}`)
    if (example === undefined) return []
    const { history, components, stepsEndedMs } = example.run
    const texts = waitsAtEnd(history.until(stepsEndedMs), components, example.object, stepsEndedMs)
    return texts.length === 0 ? [] : [{ object: example.object, text: texts.join(' ') }]
  }

  /** If the other side's run with the same seed lacks a change up to that occurrence, that change is the example. */
  exampleOf({ key, index }: ChangeSeries, other: SideRuns): Example {
    const kept = this.#examples.get(key)?.[index]
    assert(kept !== undefined, 'some run has this occurrence')
    const { seed, history, components, startedMs, outline } = kept
    const occurrences = outline.get(key) ?? []
    const unshared = new Set(withoutCounterparts(occurrences, other.#changesOf(seed, key)))
    const occurrence =
      occurrences.slice(0, index + 1).findLast(each => unshared.has(each)) ?? (occurrences[index] as Occurrence)
    const { position, entry } = occurrence.record
    const fromStart = ({ timeMs, endedMs, ...step }: Step): Step => ({
      ...step,
      timeMs: timeMs - startedMs,
      ...(endedMs !== undefined && { endedMs: endedMs - startedMs })
    })
    const explain = (): Step[] => explainOccurrence(history, components, occurrence).map(fromStart)
    return { seed, position, object: entry.object, text: describeOccurrence(history, occurrence), explain }
  }

  #changesOf(seed: number, key: string): Pick<Occurrence, 'object' | 'atMs'>[] {
    const run = this.#runs.find(each => each.seed === seed)
    const objects = run?.objects.get(key) ?? []
    return (run?.timesMs.get(key) ?? []).map((atMs, index) => ({ object: objects[index] as string, atMs }))
  }
}
