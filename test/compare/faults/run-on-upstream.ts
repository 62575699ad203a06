// This program runs the experiment that its argument names on upstream's programs, in a network of its own.
// It prints `started` when the cluster is up, and then the results as JSON.

import { rerunInOwnNetwork } from '../../../build/emulated-machines/index.js'
import { batches } from '../pace/operations.js'
import { Probes } from './experiment.js'
import { experiments } from './experiments/index.js'
import { experimentOf } from './matrix/run-column.js'
import { sheetColumns } from './matrix/sheets.js'
import { UpstreamPlane } from './planes/upstream.js'

rerunInOwnNetwork()
const experiment = [...experiments, ...sheetColumns.map(experimentOf), ...batches].find(
  ({ name }) => name === process.argv[2]
)
const results = await Probes.run(experiment, new UpstreamPlane(experiment), () => console.log('started'))
process.stdout.write(`${JSON.stringify(results)}\n`, () => process.exit(0))
