// The real implementation of the port in ../pod-directories-protocol.ts. A container keeps running if its log cannot be
// written.

import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { hasOwnNetwork } from '../../../io/network/index.js'
import {
  definePort,
  machineOf,
  type PortFactory,
  reject,
  rejectOnThrow,
  waitForCredit
} from '../../../runtime/actor/index.js'
import { replaceFile } from '../../../runtime/platform/index.js'
import { type PortServices, unlockDirectories } from '../../../runtime/threads/index.js'
import { podFolderOf, podsFolderOf, removeDirectory } from '../../directories/index.js'
import { LogStream, type PodDiskProtocol } from '../index.js'
import { LogFile, listDirectory, listPodLogs, readLogFile } from './log-files.js'

export const podDisk =
  (services: PortServices): PortFactory =>
  owner => {
    const podsFolder = podsFolderOf(services.dataDir, machineOf(owner))
    let file: LogFile | undefined
    return definePort<PodDiskProtocol>({
      name: 'pod-disk',
      on: {
        createLog(_ctx, _, container) {
          file = new LogFile(podFolderOf(podsFolder, container.uid), container)
        },
        appendLog: (_ctx, _, lines) => rejectOnThrow('io', () => file?.append(lines)),
        *readLog(ctx, _, { id, options }) {
          const found = listDirectory(podsFolder)
            .flatMap(uid => listPodLogs(path.join(podsFolder, uid)))
            .find(log => log.id === id)
          if (found === undefined) return reject('not found', `unable to retrieve container logs for ${id}`)
          const stream = new LogStream(ctx.stream(), readLogFile(found.file), options, ctx.clusterMs)
          while (stream.pump(true)) yield* waitForCredit(stream.sink)
        },
        list: () =>
          listDirectory(podsFolder).map(uid => ({
            uid,
            runs: listPodLogs(path.join(podsFolder, uid)).map(({ id, name, attempt }) => ({ id, name, attempt }))
          })),
        removePod(_ctx, _, { uid }) {
          removePodFolder(podFolderOf(podsFolder, uid)).catch(error =>
            services.log(owner, 'pod directory not removed', { uid, error: String(error) })
          )
        }
      }
    })
  }

/**
 * Renames the folder before deleting it, because `reset()` can recreate a pod with the same UID. If a crash interrupts
 * this, the kubelet removes the leftovers when it starts.
 */
async function removePodFolder(folder: string): Promise<void> {
  if (!fs.existsSync(folder)) return
  const renamed = path.join(path.dirname(folder), `removed-${randomUUID()}`)
  replaceFile(folder, renamed)
  // A real container that is still dying can replace a directory with a link, which Node's `rm` would follow.
  if (hasOwnNetwork()) return removeDirectory(renamed)
  const removeAll = (): Promise<void> => fs.promises.rm(renamed, { recursive: true, force: true, maxRetries: 3 })
  await removeAll().catch(() => {
    unlockDirectories(renamed)
    return removeAll()
  })
}
