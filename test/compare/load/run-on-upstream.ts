// This program records the cases that its arguments name, or the calibration, on one cluster in a network of its own.
// It prints how busy the machine was, but no result.

import { rerunInOwnNetwork } from '../../../build/emulated-machines/index.js'
import { calibrate } from './calibration.js'
import { loadCases } from './cases.js'
import { recordCases } from './record-cases.js'
import { calibrationName, writeRecording } from './recordings.js'
import { UpstreamCluster } from './upstream-cluster.js'

rerunInOwnNetwork()
const names = process.argv.slice(2)
const cases = names.map(name => loadCases.find(each => each.name === name))
const cluster = new UpstreamCluster()
const recordings = await cluster.use(async () =>
  names[0] === calibrationName ? [await calibrate(cluster)] : recordCases(cluster, cases)
)
for (const [index, name] of names.entries()) writeRecording(name, recordings[index])
console.log(`ran on upstream: ${names.join(', ')}, with ${JSON.stringify(recordings[0].machine)}`)
process.exit(0)
