// Checks a register history one key at a time. A history is linearizable if the history of each key is (locality:
// Herlihy and Wing, 1990).

import { describeRegister } from '../format-store-operations.js'
import { firstViolations, guarantees, type Violation, violation } from '../store-guarantees.js'
import type { RegisterHistory, RegisterOperation } from './history.js'
import { type RegisterSearchResult, registerStepsMax, searchRegister } from './linearization-search.js'

export interface RegistersVerdict {
  readonly violations: readonly Violation[]
  /** The reason why the check was inconclusive, if it was. An inconclusive check is not a pass. */
  readonly unknown: string | undefined
}

export function checkRegisters(
  { operations, initial }: RegisterHistory,
  stepsMax = registerStepsMax
): RegistersVerdict {
  const violations: Violation[] = []
  let unknown: string | undefined
  let steps = 0
  for (const [key, keyOperations] of groupOperationsByKey(operations)) {
    const result = searchRegister(keyOperations, initial, stepsMax - steps)
    steps += result.steps
    if (result.verdict === 'unknown')
      unknown ??= `${key}: the search of ${keyOperations.length} operations gave up after ${stepsMax} steps in all`
    else if (result.verdict === 'violated') violations.push(violation(guarantees.linearizable, excerptOf(result)))
  }
  return { violations: firstViolations(violations), unknown }
}

export function groupOperationsByKey(operations: readonly RegisterOperation[]): Map<string, RegisterOperation[]> {
  return Map.groupBy(operations, operation => operation.key)
}

function excerptOf({ placed, placedLast, stuck }: RegisterSearchResult): string {
  const last = placedLast.map(operation => `  ${describeRegister(operation)}`)
  const omitted = placed > last.length ? `  (${placed - last.length} before)\n` : ''
  const order = last.length === 0 ? '' : `\nafter the longest valid order:\n${omitted}${last.join('\n')}`
  return `this operation fits nowhere between its invocation and its return:\n  ${stuck === undefined ? '' : describeRegister(stuck)}${order}`
}
