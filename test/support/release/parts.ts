// The parts of `npm run test:long`. A part says how its files are scheduled, and is one job of the weekly workflow.
//
// A file runs in the first part that matches its path, without `unit/`. The last part matches everything, so no file
// can be left out. Files start in this order.

import type { Lane } from './run-jobs.js'

interface Part {
  readonly name: string
  readonly files: RegExp
  readonly lane?: Lane
}

const startingWith = (...patterns: string[]): RegExp => new RegExp(`^(${patterns.join('|')})`)

export const parts: readonly Part[] = [
  {
    name: 'background',
    lane: 'background',
    files: startingWith(
      'mutation/',
      'simulation/',
      'platforms/systemd/',
      'containers/image-store/',
      'faults/(?!stacking)',
      'hosts/simulator/',
      'kubernetes/controllers/',
      'observability/history/',
      'runtime/sim/',
      'store/raft/',
      'tools/(chaos/|checkers/|sim-command/|study/(?!page)|dashboard/playground/election|user-actors/benchmark)'
    )
  },
  { name: 'alone', lane: 'alone', files: startingWith('(docs|e2e)/(chaos\\.test|chaos-experiments|fault-effects)') },
  {
    name: 'longest',
    files: startingWith('platforms/', 'e2e/(advance-equals|database-examples|fault-table|planted|standard-scenarios)')
  },
  // The workflow for pull requests also runs this part, which needs Chromium.
  { name: 'dashboard', files: startingWith('tools/(dashboard/|study/page)', 'e2e/dashboard', 'docs/lessons') },
  { name: 'other', files: /^/ }
]

export const partOf = (file: string): Part => parts.find(({ files }) => files.test(file.replace(/^unit\//, ''))) as Part
