// The process that serves one faulty volume. It prints a `VolumeServerInfo` once the volume is mounted.
//
// It runs outside its node and outlives the cluster's threads, because a dying container still writes back its mapped
// pages. It exits when stdin has ended and the mount is gone. It never touches that mount, which would deadlock.

import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import * as net from 'node:net'
import { createInterface } from 'node:readline'
import { measureUsage } from '../../directories/index.js'
import {
  listChanges,
  type VolumeChanges,
  type VolumeCommand,
  type VolumeServerInfo,
  type VolumeServerOptions,
  VolumeSpace,
  writebackMs
} from '../index.js'
import { FaultyDisk } from './faulty-disk.js'
import { FuseConnection } from './fuse-connection.js'
import { trashName } from './inode-table.js'

async function serve(options: VolumeServerOptions): Promise<VolumeServerInfo> {
  const removeTrash = (): void => rmSync(`${options.directory}/${trashName}`, { recursive: true, force: true })
  removeTrash()
  const space = new VolumeSpace(options.capacityBytes, await measureUsage(options.directory))
  const connection = new FuseConnection(options)
  const disk = new FaultyDisk(connection, space, options)
  const control = net.createServer(client => {
    const lines = createInterface({ input: client.on('error', () => undefined) }).on('error', () => undefined)
    let previous: Promise<unknown> = Promise.resolve()
    lines.on('line', line => {
      previous = previous
        .then(() => perform(disk, JSON.parse(line)))
        .catch((error: Error) => ({ ...listChanges([]), error: error.message }))
        .then(reply => client.write(`${JSON.stringify(reply)}\n`))
    })
  })
  const exit = (): void => {
    control.close()
    removeTrash()
    process.exit()
  }
  connection.listen(request => disk.handle(request), exit)
  const socket = `/proc/${process.pid}/cwd/${randomUUID()}` // The real path may be too long for a socket.
  await once(control.listen(socket), 'listening')
  const root = `/proc/${options.namespacePid}/root${options.mountPoint}`
  const detectsSync = await disk.syncDetector.start(root)
  // Only the kernel knows which mapped pages are dirty, and the host may be set to keep them for much longer.
  setInterval(() => disk.mayHaveMappedWrites && execFile('sync', ['-f', root], () => undefined), writebackMs)
  process.stdin.resume().on('close', () => {
    disk.setCondition({}) // A process cannot die while it waits for a sync.
    disk.syncDetector.stop()
  })
  return { socket, detectsSync }
}

function perform(disk: FaultyDisk, command: VolumeCommand): VolumeChanges | Promise<VolumeChanges> {
  if (command.type === 'corrupt') return disk.corrupt(command.corruption, command.seed)
  if (command.type === 'cutPower') return disk.cutPower(command.seed)
  disk.setCondition(command.condition, command.seed)
  return listChanges([])
}

serve(JSON.parse(process.argv[2] as string)).then(
  info => process.stdout.write(`${JSON.stringify(info)}\n`),
  (error: Error) => process.stderr.write(error.message, () => process.exit(1))
)
