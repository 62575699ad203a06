// Reads the cells that are known to differ from upstream. Each line of a list has a column, a colon and its rows.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkout } from '../../../../build/paths.js'
import type { Cell } from './judge-column.js'

export function isKnownDifference({ row, column }: Cell, host: 'simulator' | 'threads'): boolean {
  const list = readFileSync(join(checkout, `test/compare/faults/matrix/${host}-differences.txt`), 'utf8')
  const line = list.split(/\r?\n/).find(line => line.startsWith(`${column}: `)) ?? ''
  const rows = line.slice(column.length + 2).split(' ')
  return rows.includes(row)
}
