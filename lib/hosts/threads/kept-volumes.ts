// Finds the volumes whose files stay in the data directory although the cluster no longer uses them, so that the
// command that caused this can say where they are.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { volumeFolders } from '../../containers/directories/index.js'
import type { ClusterTopology } from '../../kubernetes/topology/index.js'
import type { SnapshotContent } from '../../store/member/index.js'

export const volumeKeyPrefix = '/registry/persistentvolumes/'
const volumeKeysEnd = '/registry/persistentvolumes0'

const namesIn = (folder: string): string[] => (fs.existsSync(folder) ? fs.readdirSync(folder).sort() : [])
const machinesIn = (dataDir: string): string[] => namesIn(path.join(dataDir, 'disks'))

/** Returns the folder with a machine's volumes, or undefined if it has none. */
export function volumesFolderOf(dataDir: string, machine: string): string | undefined {
  const folder = path.resolve(volumeFolders(dataDir, machine).volumes)
  return namesIn(folder).length === 0 ? undefined : folder
}

/** Returns a startup message for each node that has volumes, but does not run. */
export function keptVolumeLines(dataDir: string, { machines }: ClusterTopology): string[] {
  const running = new Set(machines.map(({ name }) => name))
  return machinesIn(dataDir)
    .filter(machine => !running.has(machine))
    .flatMap(machine => {
      const folder = volumesFolderOf(dataDir, machine)
      return folder === undefined ? [] : [`kept the volumes of ${machine}, which does not run, in ${folder}`]
    })
}

/** Returns the directories of the provisioned volumes that have no PersistentVolume in the backup. */
export function volumesMissingFrom(dataDir: string, { mvcc }: SnapshotContent): string[] {
  const found = mvcc.range({ key: volumeKeyPrefix, end: volumeKeysEnd, keysOnly: true })
  if ('type' in found) throw new Error(found.message)
  const known = new Set(found.kvs.map(({ key }) => key.slice(volumeKeyPrefix.length)))
  return machinesIn(dataDir).flatMap(machine => {
    const folder = path.resolve(volumeFolders(dataDir, machine).volumes)
    return fs.existsSync(folder) ? unknownDirectoriesIn(folder, known) : []
  })
}

/** The name of a provisioned volume's directory begins with that of its PersistentVolume. */
function unknownDirectoriesIn(folder: string, known: ReadonlySet<string>): string[] {
  return fs
    .readdirSync(folder, { withFileTypes: true })
    .filter(entry => entry.isDirectory() && entry.name.startsWith('pvc-'))
    .filter(({ name }) => !known.has(name.split('_')[0] as string))
    .map(({ name }) => path.join(folder, name))
    .sort()
}
