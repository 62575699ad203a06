// Tells new differences from known ones. Each line of a list of known ones has a column, a colon and its rows.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkout } from '../../../../build/paths.js'
import { baseline } from './columns.js'
import type { Cell } from './judge-column.js'

export type Host = 'simulator' | 'threads'

export const isDifference = ({ verdict, counts, column }: Cell): boolean =>
  verdict === 'differs' && (counts || column === baseline)

export function isKnownDifference({ row, column }: Cell, host: Host): boolean {
  const list = readFileSync(join(checkout, `test/compare/faults/matrix/${host}-differences.txt`), 'utf8')
  const line = list.split(/\r?\n/).find(line => line.startsWith(`${column}: `)) ?? ''
  const rows = line.slice(column.length + 2).split(' ')
  return rows.includes(row)
}

export const newDifferencesIn = (cells: readonly Cell[], host: Host): Cell[] =>
  cells.filter(cell => isDifference(cell) && !isKnownDifference(cell, host))

/** Returns the cells of `first` that also differ in `second`. */
export const differingAgain = (first: readonly Cell[], second: readonly Cell[]): Cell[] =>
  first.filter(({ row, column }) =>
    second.some(cell => cell.row === row && cell.column === column && isDifference(cell))
  )
