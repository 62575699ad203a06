// Runs the probes of `npm run compare -- faults` in the simulator, and expects the results that were recorded on
// upstream. Only the known differences may differ.

import t from 'tap'
import { judgeHeldOut, referencesOf } from '../compare/faults/ceiling.js'
import { experiments } from '../compare/faults/experiments/index.js'
import { gateSeed } from '../compare/faults/is-gate.js'
import { knownDifferences } from '../compare/faults/known-differences.js'
import { SimulatedPlane } from '../compare/faults/planes/simulator.js'
import { matchesSomeRun, probesOf, readRecording } from '../compare/faults/results.js'
import { runSimulated } from '../compare/faults/run-simulated.js'
import { formatShare } from '../support/shares.js'

const recording = readRecording()
const verdicts: boolean[] = []
const ceiling: boolean[] = []

for (const experiment of experiments.filter(SimulatedPlane.canRun))
  t.test(`clients see what they see on upstream: ${experiment.name}`, async t => {
    const results = await runSimulated(experiment, gateSeed)
    const recorded = probesOf(recording, experiment.name)
    const names = recorded.map(([name]) => name)
    t.strictSame(Object.keys(results).sort(), names.sort(), 'upstream has a result for each probe')
    for (const [name, upstream] of recorded) {
      const isMatch = matchesSomeRun(results[name], referencesOf(upstream))
      ceiling.push(...judgeHeldOut(upstream, matchesSomeRun))
      verdicts.push(isMatch)
      if (!knownDifferences.includes(name)) t.ok(isMatch, name, { upstream, kabuki: results[name] })
    }
  })

t.test('the share of matching probes is printed', async t => {
  t.comment(formatShare(verdicts.filter(Boolean).length, verdicts.length, 'probes in the simulator', ceiling))
})
