// Syncs files and directories to the disk, unless their data need not survive a real power loss.
//
// A sync takes 10 to 30 ms on a Mac. Skipping it changes nothing else: written data survives the death of a thread or
// process, and a simulated power loss uses the journal's own record of what was synced.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import { isWindows } from './operating-system.js'

const environmentKey = 'kabuki directories without syncs'
const directoriesWithoutSyncs = (): readonly string[] =>
  (getEnvironmentData(environmentKey) as string[] | undefined) ?? []

/**
 * Skips all syncs in an existing directory, in this thread and those that it starts later, until the result is called.
 */
export function skipSyncsIn(directory: string): () => void {
  const prefixes = [path.resolve(directory), fs.realpathSync(directory)].map(spelling => spelling + path.sep)
  setEnvironmentData(environmentKey, [...directoriesWithoutSyncs(), ...prefixes])
  return () => {
    const others = directoriesWithoutSyncs().filter(prefix => !prefixes.includes(prefix))
    setEnvironmentData(environmentKey, others)
  }
}

export const needsSync = (file: string): boolean =>
  !directoriesWithoutSyncs().some(prefix => file.startsWith(prefix) || file + path.sep === prefix)

/** Syncs a file or directory, without following a symlink. */
export function syncPathBlocking(file: string): void {
  const descriptor = openForSync(file)
  if (descriptor === undefined) return
  try {
    fs.fsyncSync(descriptor)
  } finally {
    fs.closeSync(descriptor)
  }
}

/** Like `syncPathBlocking`. The path is opened before the promise is returned. */
export async function syncPath(file: string): Promise<void> {
  const descriptor = openForSync(file)
  if (descriptor === undefined) return
  try {
    await new Promise<void>((resolve, reject) =>
      fs.fsync(descriptor, error => (error === null ? resolve() : reject(error)))
    )
  } finally {
    fs.closeSync(descriptor)
  }
}

function openForSync(file: string): number | undefined {
  if (!needsSync(file)) return undefined
  // O_NONBLOCK prevents a hang if the file has been replaced with a pipe.
  if (!isWindows) return fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK)
  // Windows syncs only what is open for writing. NTFS journals the changes to directories.
  const stats = fs.lstatSync(file)
  return stats.isFile() && (stats.mode & fs.constants.S_IWUSR) !== 0 ? fs.openSync(file, 'r+') : undefined
}
