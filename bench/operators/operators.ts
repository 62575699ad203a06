// The `operators` benchmark counts the verdicts and the published bugs that `kabuki explore` gets on real operators.
//
// docs/contributing/performance.md describes its variables. Sealed rows run only on request, and are counted apart.

import { join, resolve } from 'node:path'
import type { Measurement, Scenario } from '../scenario.js'
import { type ExploreSettings, exploreCheckout, findObstacle } from './explore-checkout.js'
import { currentOperators, operatorsWithBugs } from './open-operators.js'
import type { Operator } from './operator.js'
import { describeOutcome, type Outcome, summarize } from './score.js'
import { sealedCurrentOperators, sealedOperatorsWithBugs } from './sealed-operators.js'
import { tunedOperators, tutorial } from './tuned-operators.js'

interface Group {
  readonly name: string
  readonly rows: readonly Operator[]
  readonly isSealed?: true
}

const groups: readonly Group[] = [
  { name: 'tutorial', rows: [tutorial] },
  { name: 'tuned', rows: tunedOperators },
  { name: 'current', rows: currentOperators },
  { name: 'bugs', rows: operatorsWithBugs },
  { name: 'sealed-current', rows: sealedCurrentOperators, isSealed: true },
  { name: 'sealed-bugs', rows: sealedOperatorsWithBugs, isSealed: true }
]
const defaultLimitSeconds = 300

export const operators: Scenario = {
  name: 'operators',
  description: '`kabuki explore` with faults and with `--fields`, on the checkouts in the folder KABUKI_OPERATORS',
  targets: [],
  async run() {
    const { KABUKI_OPERATORS, KABUKI_OPERATORS_ONLY, KABUKI_OPERATORS_SEALED, KABUKI_OPERATORS_SECONDS } = process.env
    const selected = selectGroups(
      KABUKI_OPERATORS_ONLY ? KABUKI_OPERATORS_ONLY.split(',') : [],
      KABUKI_OPERATORS_SEALED === '1'
    )
    const limitSeconds = Number(KABUKI_OPERATORS_SECONDS ?? defaultLimitSeconds)
    if (!Number.isInteger(limitSeconds) || limitSeconds <= 0)
      throw new Error('KABUKI_OPERATORS_SECONDS must be a positive integer')
    if (!KABUKI_OPERATORS) {
      console.log('No operator was run. Set KABUKI_OPERATORS to a folder for the checkouts.')
      const count = selected.flatMap(({ rows }) => rows).length
      return [{ name: 'operators not run', unit: `of ${count}`, value: count }]
    }
    const checkouts = resolve(KABUKI_OPERATORS)
    const out = join(checkouts, 'reports', new Date().toISOString().replaceAll(':', '-'))
    console.log(`Each run has ${limitSeconds} s. The reports go to ${out}.`)
    const measurements: Measurement[] = []
    for (const { name, rows } of selected) {
      const outcomes: Outcome[] = []
      for (const operator of rows) {
        console.log(`\n${operator.name} (${name})`)
        outcomes.push(await runOperator(operator, { checkouts, out, limitSeconds }))
      }
      measurements.push(...summarize(name, outcomes))
    }
    return measurements
  }
}

/** Each name is that of a row or a group. Without names, every row that may run is selected. */
function selectGroups(names: readonly string[], mayRunSealed: boolean): Group[] {
  const namesOf = (group: Group): string[] => [group, ...group.rows].map(({ name }) => name)
  for (const name of names) {
    const group = groups.find(candidate => namesOf(candidate).includes(name))
    if (group === undefined)
      throw new Error(`no row or group is called ${name}; there are ${groups.flatMap(namesOf).join(', ')}`)
    if (group.isSealed && !mayRunSealed)
      throw new Error(`${name} is sealed; set KABUKI_OPERATORS_SEALED=1 for a final measurement`)
  }
  const isNamed = ({ name }: Group | Operator): boolean => names.length === 0 || names.includes(name)
  return groups
    .filter(({ isSealed }) => mayRunSealed || !isSealed)
    .map(group => (isNamed(group) ? group : { ...group, rows: group.rows.filter(isNamed) }))
}

async function runOperator(operator: Operator, settings: ExploreSettings): Promise<Outcome> {
  const result = findObstacle(operator, settings.checkouts) ?? (await exploreCheckout(operator, settings).catch(String))
  const outcome = { operator, explorations: typeof result === 'string' ? [] : result }
  for (const line of typeof result === 'string' ? [`not run: ${result}`] : describeOutcome(outcome))
    console.log(`  ${line}`)
  return outcome
}
