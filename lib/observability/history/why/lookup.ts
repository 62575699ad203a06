// The types and helpers that the lookups of all causes share.

import type { Cause } from '../../../runtime/trace/index.js'
import type { ComponentState } from './components.js'
import type { Fault, FaultSpan, Period } from './fault-spans.js'
import { type Change, type History, isWrite, type Recorded } from './history.js'

export interface Found {
  readonly record: Change | Fault
  /** The aspects of a write that mattered, if the cause names them. */
  readonly aspects?: readonly string[]
}

/** The records that a cause refers to, or a sentence that says what is missing. */
export type Lookup = readonly Found[] | string

export interface CauseSource {
  readonly history: History
  readonly components: readonly ComponentState[]
  /** `effect` is the record that gives this cause. */
  find(cause: Cause, effect: Recorded): Lookup
}

export const recordsIn = (lookups: readonly Lookup[]): Found[] =>
  lookups.flatMap(lookup => (typeof lookup === 'string' ? [] : lookup))

export const faultsOf = (spans: readonly FaultSpan[]): Found[] =>
  [...new Set(spans.map(({ fault }) => fault))].map(record => ({ record }))

export const periodBefore = ({ clusterMs, position }: Recorded, lengthMs: number): Period => ({
  fromMs: clusterMs - lengthMs,
  toMs: clusterMs,
  position
})

/** Returns the actor that did what a record describes. */
export const actorOfRecord = (record: Recorded): string =>
  isWrite(record) ? (record.entry.from ?? '') : record.address

export const addressesOf = ({ components }: CauseSource, actor: string): string[] =>
  components.filter(component => component.actor === actor).map(({ address }) => address)

/**
 * Says that the cause of something is not known. A fault can act in ways that nothing records, so faults are ruled out
 * only if there was none.
 */
export function describeGap({ history }: CauseSource, effect: Recorded, question: string): string {
  const hasFault = history.faults.during(periodBefore(effect, Number.POSITIVE_INFINITY)).length > 0
  return `${hasFault ? 'The record does not show' : 'No recorded fault explains'} ${question}.`
}
