// Checks a register history one key at a time. A history is linearizable if the history of each key is (locality: Herlihy and Wing, 1990).

import { addTo } from '../../runtime/std/index.js'
import { describeRegister } from '../excerpt.js'
import { firstViolations, guarantees, type Violation, violation } from '../guarantee.js'
import type { RegisterHistory, RegisterOperation } from './register.js'
import { type RegisterFound, registerStepsMax, searchRegister } from './search.js'

export interface RegistersVerdict {
  readonly violations: readonly Violation[]
  /** The reason why the check was inconclusive, if it was. An inconclusive check is not a pass. */
  readonly unknown: string | undefined
}

export function checkRegisters({ operations, initial }: RegisterHistory, stepsMax = registerStepsMax): RegistersVerdict {
  const violations: Violation[] = []
  let unknown: string | undefined
  let steps = 0
  for (const [key, own] of byKey(operations)) {
    const found = searchRegister(own, initial, stepsMax - steps)
    steps += found.steps
    if (found.verdict === 'unknown') unknown ??= `${key}: the search of ${own.length} operations gave up after ${stepsMax} steps in all`
    else if (found.verdict === 'violated') violations.push(violation(guarantees.linearizable, excerptOf(found)))
  }
  return { violations: firstViolations(violations), unknown }
}

export function byKey(operations: readonly RegisterOperation[]): Map<string, RegisterOperation[]> {
  const keys = new Map<string, RegisterOperation[]>()
  for (const operation of operations) addTo(keys, operation.key, operation)
  return keys
}

function excerptOf({ placed, placedLast, stuck }: RegisterFound): string {
  const last = placedLast.map(operation => `  ${describeRegister(operation)}`)
  const left = placed > last.length ? `  (${placed - last.length} before)\n` : ''
  const order = last.length === 0 ? '' : `\nafter the longest valid order:\n${left}${last.join('\n')}`
  return `this operation fits nowhere between its invocation and its return:\n  ${stuck === undefined ? '' : describeRegister(stuck)}${order}`
}
