// The parts of `machines` that need a lab: a program of its own, since it must leave the host's network to be a client on the lab's.
//
// machines-lab.js join|failover FILE   writes the figures into that file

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
