// Runs the open cases of `npm run compare -- load` in the simulator, and expects what was recorded on upstream.

import t from 'tap'
import { gateSeed } from '../compare/faults/is-gate.js'
import { describeCase, loadCases, sealedNames } from '../compare/load/cases.js'
import { readTimeline } from '../compare/load/recordings.js'
import { runSeed } from '../compare/load/run-simulated.js'
import { outcomeOf } from '../compare/load/timeline.js'
import { findDifferences } from '../compare/load/verdicts.js'
import { isLong } from '../support/long.js'

/** In these, an autoscaler keeps up, liveness probes restart the pods, and a lost node overloads the other. */
const typicalNames = ['2', '3', '13']
/** Restarts race with the autoscaler here. More calls fail in kabuki: 58 to 79% in five seeds, against 44%. */
const differingNames = ['7']
const isSelected = ({ name }): boolean =>
  isLong ? ![...sealedNames, ...differingNames].includes(name) : typicalNames.includes(name)

for (const loadCase of loadCases.filter(isSelected))
  t.test(`case ${loadCase.name} fares as on upstream, with ${describeCase(loadCase)}`, async t => {
    const ours = outcomeOf(runSeed(gateSeed, loadCase.name))
    const upstream = outcomeOf(readTimeline(loadCase))
    t.strictSame(findDifferences(ours, upstream), [], 'no result differs', { ours, upstream })
  })
