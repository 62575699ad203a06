// Runs a lab for manual use. `node dist/build/lab/by-hand.js FOLDER plane node:far-1` keeps those machines running
// until the process is stopped.
//
// `FOLDER/NAME COMMAND…` runs a command on a machine. `echo cut NAME >FOLDER/orders` disconnects a machine, and
// `reconnect` and `kill` are sent in the same way.

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { Socket } from 'node:net'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import { shellWord } from '../../lib/cluster/index.js'
import { Lab, type Machine } from './index.js'

const [folder, ...wanted] = process.argv.slice(2)
if (folder === undefined || wanted.length === 0) throw new Error('usage: by-hand.js FOLDER [node:]NAME…')
const machines = new Map<string, Machine>()
const fileOf = (name: string): string => path.join(folder, name)
const writeScript = (machine: Machine): void =>
  fs.writeFileSync(fileOf(machine.name), `#!/bin/sh\nexec ${machine.command([]).map(shellWord).join(' ')} "$@"\n`, { mode: 0o755 })

fs.mkdirSync(folder, { recursive: true })
execFileSync('mkfifo', [fileOf('orders')])
process.once('exit', () => {
  for (const name of ['orders', ...machines.keys()]) fs.rmSync(fileOf(name), { force: true })
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit())

const lab = await Lab.start()
for (const word of wanted) {
  const machine = await (word.startsWith('node:') ? lab.node(word.slice('node:'.length)) : lab.machine(word))
  machines.set(machine.name, machine)
  writeScript(machine)
  console.log(`${fileOf(machine.name)}: ${machine.address}, at home in ${machine.directory}`)
}
console.log(`ready; to end it: kill ${process.pid}`)

// Open the FIFO for writing too, so that it does not reach EOF whenever a writer closes it.
for await (const line of createInterface(new Socket({ fd: fs.openSync(fileOf('orders'), 'r+'), writable: false }))) {
  const [order, name = ''] = line.split(' ')
  const machine = machines.get(name)
  if (machine === undefined || (order !== 'cut' && order !== 'reconnect' && order !== 'kill')) console.error(`not an order: ${line}`)
  else {
    await machine[order]()
    writeScript(machine)
  }
}
