// Identifies the source that the release check runs on. The check's own results are no part of it.

import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import type { Revision } from './results.js'

export const resultsFile = 'test/support/release/results.json'
const outputBytesMax = 64 << 20

const git = (cwd: string, ...args: string[]): string =>
  execFileSync('git', args, { cwd, encoding: 'utf8', maxBuffer: outputBytesMax }).trim()

export function currentRevision(checkout = '.'): Revision {
  const entries = git(checkout, 'ls-tree', '-r', 'HEAD').split('\n')
  const sources = entries.filter(entry => !entry.endsWith(`\t${resultsFile}`))
  return {
    commit: git(checkout, 'rev-parse', '--short=9', 'HEAD'),
    source: hash('sha256', sources.join('\n')).slice(0, 12),
    node: process.versions.node
  }
}

export const hasSourceChanged = ({ source }: Revision, checkout = '.'): boolean =>
  currentRevision(checkout).source !== source || git(checkout, 'status', '--porcelain', `:!${resultsFile}`) !== ''
