// Checks kabuki's results for one experiment against upstream's recorded ones.

import { knownDifferences } from './known-differences.js'
import { matchesSomeRun, probesOf, type Results, readRecording } from './results.js'

const recording = readRecording()

export function checkProbes(t, experiment: string, results: Results): void {
  const recorded = probesOf(recording, experiment)
  t.strictSame(
    Object.keys(results).sort(),
    recorded.map(([name]) => name).sort(),
    'upstream has a result for each probe'
  )
  for (const [name, upstream] of recorded) {
    if (knownDifferences.includes(name)) continue
    t.ok(matchesSomeRun(results[name], upstream), name, { upstream, kabuki: results[name] })
  }
}
