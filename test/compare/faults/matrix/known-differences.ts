// Reads the cells in which the simulator is known to differ from upstream. Each line of the list has a column, a colon
// and its rows. docs/reference/fidelity/failures.md gives the reasons.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkout } from '../../../../build/paths.js'
import type { Cell } from './judge-column.js'

export function isKnownDifference({ row, column }: Cell): boolean {
  const list = readFileSync(join(checkout, 'test/compare/faults/matrix/known-differences.txt'), 'utf8')
  const line = list.split(/\r?\n/).find(line => line.startsWith(`${column}: `)) ?? ''
  const rows = line.slice(column.length + 2).split(' ')
  return rows.includes(row)
}
