// Runs a lab for manual use. `node dist/build/emulated-machines/start-machines-by-hand.js FOLDER plane node:far-1`
// keeps those machines running until the process is stopped.
//
// `FOLDER/NAME COMMAND…` runs a command on a machine. `echo cut NAME >FOLDER/orders` disconnects a machine, and
// `reconnect` and `kill` are sent in the same way.

import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { Socket } from 'node:net'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import { quoteShellArg } from '../../lib/hosts/threads/index.js'
import { Lab, type Machine } from './index.js'

const [folder, ...machineSpecs] = process.argv.slice(2)
if (folder === undefined || machineSpecs.length === 0)
  throw new Error('usage: start-machines-by-hand.js FOLDER [node:]NAME…')
const machines = new Map<string, Machine>()
const fileOf = (name: string): string => path.join(folder, name)
const writeScript = (machine: Machine): void =>
  fs.writeFileSync(fileOf(machine.name), `#!/bin/sh\nexec ${machine.command([]).map(quoteShellArg).join(' ')} "$@"\n`, {
    mode: 0o755
  })

fs.mkdirSync(folder, { recursive: true })
execFileSync('mkfifo', [fileOf('orders')])
process.once('exit', () => {
  for (const name of ['orders', ...machines.keys()]) fs.rmSync(fileOf(name), { force: true })
})
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit())

const lab = await Lab.start()
for (const spec of machineSpecs) {
  const machine = await (spec.startsWith('node:') ? lab.node(spec.slice('node:'.length)) : lab.machine(spec))
  machines.set(machine.name, machine)
  writeScript(machine)
  console.log(`${fileOf(machine.name)}: ${machine.address}, at home in ${machine.directory}`)
}
console.log(`ready; to end it: kill ${process.pid}`)

// Open the FIFO for writing too, so that it does not reach EOF whenever a writer closes it.
for await (const line of createInterface(new Socket({ fd: fs.openSync(fileOf('orders'), 'r+'), writable: false }))) {
  const [command, name = ''] = line.split(' ')
  const machine = machines.get(name)
  if (machine === undefined || (command !== 'cut' && command !== 'reconnect' && command !== 'kill'))
    console.error(`not an order: ${line}`)
  else {
    await machine[command]()
    writeScript(machine)
  }
}
