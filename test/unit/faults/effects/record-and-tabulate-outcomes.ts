// Stores the outcome of each cell of the fault matrix, and builds the summary table for docs/reference/faults.md.
// KABUKI_RECORD=1 records the outcomes again.

import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { parse, stringify } from 'yaml'
import { catalogue, runtimeNames } from '../../../../lib/faults/index.js'
import { targets } from './expectations.js'

/** `components` means that only the table in ../table can observe the effect. */
export type Outcome = 'effect' | 'components' | 'rejected' | `warning: ${string}`

/** The outcomes by fault and then by kind of target. Rejections are omitted. */
type Outcomes = Record<string, Record<string, Outcome>>

const fileOf = (runtime: string): string => `test/unit/faults/effects/outcomes/${runtime}.yaml`
const read = (runtime: string): Outcomes =>
  existsSync(fileOf(runtime)) ? parse(readFileSync(fileOf(runtime), 'utf8')) : {}

export const outcomeOf = (runtime: string, fault: string, target: string): Outcome =>
  read(runtime)[fault]?.[target] ?? 'rejected'

export function record(runtime: string, fault: string, target: string, outcome: Outcome): void {
  const all = read(runtime)
  all[fault] = { ...all[fault], [target]: outcome === 'rejected' ? undefined : outcome }
  writeFileSync(fileOf(runtime), stringify(all, { sortMapEntries: true }))
}

const headings = {
  'stand-in': 'Stand-ins',
  module: 'JS modules',
  program: 'Own programs',
  runc: 'Real containers',
  simulated: 'Simulated'
}

/** Faults and targets with the same outcomes share a row. */
export function effectsTable(): string {
  const columns = [...runtimeNames, 'simulator'].map(read)
  const faults = catalogue.flatMap(({ name }) => Object.keys(columns[0]).filter(fault => fault.split(' ')[0] === name))
  const textOf = (outcome: Outcome = 'rejected'): string =>
    outcome.replace(/^(effect|components)$/, '✓').replace('warning:', '⚠')
  const rows = faults.flatMap(fault => {
    const accepted = Object.keys(targets).filter(target => columns.some(column => isDistinct(column[fault], target)))
    const cells = accepted.map(target => [target, columns.map(column => textOf(column[fault]?.[target])).join('|')])
    return mergeRows(cells).map(row => [`\`${fault}\``, row])
  })
  const head = ['Fault', 'Target', ...runtimeNames.map(name => headings[name]), 'Simulator']
  return [head.join('|'), head.map(() => '---').join('|'), ...mergeRows(rows)].map(row => `|${row}|`).join('\n')
}

/** A hostNetwork target is only listed if its outcome differs from that of the same target without hostNetwork. */
const isDistinct = (outcomes: Outcomes[string], target: string): boolean =>
  outcomes[target] !== undefined && outcomes[target] !== outcomes[/^hostNetwork (.+)/.exec(target)?.[1]]

/** Joins the first cells of the rows whose other cells are equal. */
function mergeRows(rows: readonly string[][]): string[] {
  const groups = new Map<string, string[]>()
  for (const [first, rest] of rows) groups.set(rest, [...(groups.get(rest) ?? []), first])
  return [...groups].map(([rest, firsts]) => `${firsts.join(', ')}|${rest}`)
}
