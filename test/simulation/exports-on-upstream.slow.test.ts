// Runs the clusters of `npm run compare -- exports` in the simulator, and expects what was recorded on upstream.

import t from 'tap'
import { clusterNumbers, readRecording, sealedNumbers } from '../compare/exports/recordings.js'
import { runSeed } from '../compare/exports/run-simulated.js'
import { judgeOutcome } from '../compare/exports/verdicts.js'
import { gateSeed } from '../compare/faults/is-gate.js'
import { isLong } from '../support/long.js'

const lossAndDrain = [20, 21]

for (const number of isLong ? clusterNumbers.filter(each => !sealedNumbers.includes(each)) : lossAndDrain)
  t.test(`cluster ${number} suffers its fault as on upstream`, async t => {
    const { runs } = readRecording(number)
    const outcome = runSeed(gateSeed, number)
    t.strictSame(outcome.before, runs[0].before)
    t.strictSame(
      judgeOutcome(outcome, runs).filter(({ result }) => result === 'differs'),
      []
    )
  })
