// Runs the parts of the `machines` benchmark that need a lab. This is a separate program, because it must leave the
// host's network to be a client on the lab's network.
//
// `run-on-emulated-machines.js join|failover FILE` writes the measurements to FILE.

import * as fs from 'node:fs'
import { Lab, rerunInOwnNetwork } from '../build/emulated-machines/index.js'
import { measureFailover } from './multi-machine-failover.js'
import { measureJoins } from './multi-machine-join.js'

rerunInOwnNetwork()
const [part, file = ''] = process.argv.slice(2)
const lab = await Lab.start()
try {
  lab.attachSelf()
  fs.writeFileSync(file, JSON.stringify(await (part === 'join' ? measureJoins(lab) : measureFailover(lab))))
} finally {
  await lab.stop()
}
process.exit()
