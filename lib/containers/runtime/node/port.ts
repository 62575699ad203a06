// The real implementation of the port in ../pod-disk.ts. A container keeps running if its log cannot be written.

import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { hasOwnNetwork } from '../../../io/network/index.js'
import { attempt, credit, machineOf, type PortFactory, portOf, refuse } from '../../../runtime/actor/index.js'
import { type PortServices, unlockDirectories } from '../../../runtime/threads/index.js'
import { podFolderOf, podsFolderOf, removeDirectory } from '../../directories/index.js'
import { LogStream, type PodDiskProtocol } from '../index.js'
import { LogFile, logsIn, namesIn, readLogFile } from './log-files.js'

export const podDisk =
  (services: PortServices): PortFactory =>
  owner => {
    const pods = podsFolderOf(services.dataDir, machineOf(owner))
    let file: LogFile | undefined
    return portOf<PodDiskProtocol>({
      name: 'pod-disk',
      on: {
        createLog(_ctx, _, container) {
          file = new LogFile(podFolderOf(pods, container.uid), container)
        },
        appendLog: (_ctx, _, lines) => attempt('io', () => file?.append(lines)),
        *readLog(ctx, _, { id, options }) {
          const found = namesIn(pods)
            .flatMap(uid => logsIn(path.join(pods, uid)))
            .find(log => log.id === id)
          if (found === undefined) return refuse('not found', `unable to retrieve container logs for ${id}`)
          const stream = new LogStream(ctx.stream(), readLogFile(found.file), options, ctx.clusterMs)
          while (stream.pump(true)) yield* credit(stream.sink)
        },
        list: () => namesIn(pods).map(uid => ({ uid, ids: logsIn(path.join(pods, uid)).map(({ id }) => id) })),
        removePod(_ctx, _, { uid }) {
          remove(podFolderOf(pods, uid)).catch(error => services.log(owner, 'pod directory not removed', { uid, error: String(error) }))
        }
      }
    })
  }

/**
 * Renames the folder before deleting it, because `reset()` can recreate a pod with the same UID. If a crash interrupts
 * this, the kubelet removes the leftovers when it starts.
 */
async function remove(folder: string): Promise<void> {
  if (!fs.existsSync(folder)) return
  const aside = path.join(path.dirname(folder), `removed-${randomUUID()}`)
  fs.renameSync(folder, aside)
  // A real container that is still dying can replace a directory with a link, which Node's `rm` would follow.
  if (hasOwnNetwork()) return removeDirectory(aside)
  const removeAll = (): Promise<void> => fs.promises.rm(aside, { recursive: true, force: true, maxRetries: 3 })
  await removeAll().catch(() => {
    unlockDirectories(aside)
    return removeAll()
  })
}
