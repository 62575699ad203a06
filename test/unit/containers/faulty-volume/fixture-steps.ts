// Mounts a faulty volume of 8 MiB in a node, performs steps on it, and prints their results as JSON. It must run as
// root of a user namespace.

import * as fs from 'node:fs'
import type { Corruption } from '../../../../lib/containers/faulty-volume/index.js'
import { startVolumeServer, VolumeControl } from '../../../../lib/containers/faulty-volume/node/index.js'
import { NodeNamespaces } from '../../../../lib/containers/runc/node/index.js'
import type { DiskCondition } from '../../../../lib/runtime/actor/index.js'

/** A string is a script that runs in the volume, where `$PLAIN` is an ordinary directory. */
export type VolumeStep =
  | string
  | { readonly restart: 'power'; readonly seed: number }
  | { readonly restart: 'kill' }
  | { readonly corrupt: Omit<Corruption, 'mounts'> }
  | DiskCondition

const [folder, steps] = [process.argv[2], JSON.parse(process.argv[3]) as VolumeStep[]]
const [directory, mountPoint, plain] = ['files', 'mount', 'plain'].map(name => `${folder}/${name}`)
for (const path of [directory, mountPoint, plain]) fs.mkdirSync(path)

async function start() {
  const node = await NodeNamespaces.open(`${folder}/node`)
  const options = { directory, mountPoint, capacityBytes: 8 << 20, namespacePid: node.pid, syncsToHost: true }
  const server = await startVolumeServer(options, folder, node.path)
  const stop = async (): Promise<void> => {
    node.close()
    server.release()
    await Promise.all([node.ended, server.exited])
  }
  const countDescriptors = (): number => fs.readdirSync(server.info.socket.replace(/cwd.*/, 'fd')).length
  return { node, stop, countDescriptors, control: new VolumeControl(server.info.socket, () => undefined) }
}

let running = await start()
const outputs: string[] = []
const reports: unknown[] = []
for (const step of steps) {
  if (typeof step === 'string')
    outputs.push(await running.node.script(`set +e; exec 2>&1; PLAIN='${plain}'; cd '${mountPoint}'\n${step}\n:`))
  else if ('corrupt' in step)
    reports.push(await running.control.corrupt({ ...step.corrupt, mounts: [{ path: '/v', subPath: '' }] }, 1))
  else if ('restart' in step) {
    if (step.restart === 'power') reports.push(await running.control.cutPower(step.seed))
    await running.stop()
    running = await start()
  } else await running.control.setCondition(step, 1)
}
console.log(JSON.stringify({ outputs, reports, descriptors: running.countDescriptors() }))
await running.stop()
