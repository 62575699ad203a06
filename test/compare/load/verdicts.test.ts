// Checks how a case under load is summed up and judged.

import t from 'tap'
import { outcomeOf } from './timeline.js'
import { findDifferences } from './verdicts.js'

const outcome = (failedPercent: number, peakReplicas: number, restarts: number) => ({
  failedPercent,
  peakReplicas,
  restarts
})

t.test('a case matches if its failed calls, its peak and its restarts all do', async t => {
  for (const [ours, upstream, expected] of [
    [outcome(40, 3, 1), outcome(30, 2, 9), []],
    [outcome(20, 17, 0), outcome(30, 20, 0), []],
    [outcome(40.1, 2, 0), outcome(30, 2, 0), ['failed calls']],
    [outcome(19.9, 2, 0), outcome(30, 2, 0), ['failed calls']],
    [outcome(Number.NaN, 2, 0), outcome(0, 2, 0), ['failed calls']],
    [outcome(0, 4, 0), outcome(0, 2, 0), ['replicas']],
    [outcome(0, 20, 0), outcome(0, 17, 0), ['replicas']],
    [outcome(0, 2, 1), outcome(0, 2, 0), ['restarts']],
    [outcome(90, 16, 0), outcome(0, 20, 1), ['failed calls', 'replicas', 'restarts']]
  ])
    t.strictSame(findDifferences(ours, upstream), expected)
})

t.test('an outcome has the share of all calls that failed, and the highest counts', async t => {
  const timeline = [
    { ok: 10, failed: 0, replicas: 2, ready: 2, restarts: 0 },
    { ok: 5, failed: 25, replicas: 5, ready: 1, restarts: 2 },
    { ok: 60, failed: 0, replicas: 4, ready: 4, restarts: 1 }
  ]
  t.strictSame(outcomeOf(timeline), outcome(25, 5, 2))
})
