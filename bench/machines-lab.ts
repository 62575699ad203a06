// Runs the parts of the `machines` benchmark that need a lab. This is a separate program, because it must leave the
// host's network to be a client on the lab's network.
//
// `machines-lab.js join|failover FILE` writes the measurements to FILE.

import * as fs from 'node:fs'
import { Lab, rerunInOwnNetwork } from '../build/lab/index.js'
import { measureFailover } from './machines-failover.js'
import { measureJoins } from './machines-join.js'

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
