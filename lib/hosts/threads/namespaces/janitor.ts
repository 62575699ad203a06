// A shell in the cluster's user namespace that outlives the inner process and cleans up if that is killed.
//
// A temporary directory is always removed, and a permanent one is left removable by the user (directory-ownership.ts).
// A file lock makes the next cluster in that directory wait for the previous janitor.

import { spawn } from 'node:child_process'
import * as path from 'node:path'
import { idMapping } from '../../../io/namespace/node/index.js'
import { makeDirectoriesRemovable, restoreDirectoryOwners } from './directory-ownership.js'

export interface JanitorOptions {
  readonly dataDir: string
  readonly isTemporary: boolean
  /** Other folders to delete when the cluster exits. */
  readonly folders: readonly string[]
  /** The file that Node runs to call `makeDirectoriesRemovable`. */
  readonly program: string
}

export interface Janitor {
  /**
   * Makes the data directory removable by the user. Call this after everything has stopped, and while the directory is
   * still locked.
   */
  cleanUp(): void
  dismiss(): Promise<void>
}

const lockSeconds = 120

// Containers die a moment after the cluster, and may write until then.
const script = `echo; exec >&-; read -r _ && exit
node=$1 program=$2 kept=$3; shift 3
for try in 1 2 3 4 5 6 7 8 9 10; do rm -rf -- "$@" 2>/dev/null && break; sleep 1; done
[ ! -d "$kept" ] || exec "$node" "$program" "$kept"`

export async function startJanitor({ dataDir, isTemporary, folders, program }: JanitorOptions): Promise<Janitor> {
  const hasOwners = !isTemporary && idMapping().kind !== 'root' // Root can remove files regardless of their owner.
  const lock = ['--no-fork', '--timeout', String(lockSeconds), path.join(dataDir, 'janitor.lock')]
  const args = [process.execPath, program, hasOwners ? dataDir : '', ...folders, ...(isTemporary ? [dataDir] : [])]
  // The janitor inherits stderr, so a parent process that waits for the cluster's stderr to close also waits for the
  // janitor.
  const child = spawn('flock', [...lock, '/bin/sh', '-c', script, 'janitor', ...args], {
    stdio: ['pipe', 'pipe', 'inherit'],
    detached: true
  })
  const exited = new Promise<void>(resolve => child.once('exit', () => resolve()))
  child.stdin.on('error', () => undefined)
  await new Promise((resolve, reject) => {
    child.once('error', reject).stdout.once('data', resolve)
    void exited.then(() =>
      reject(
        new Error(`${dataDir} cannot be locked: wait until its last cluster is gone, or choose another with --data-dir`)
      )
    )
  })
  const dismiss = (): Promise<void> => {
    child.stdin.end('\n')
    return exited
  }
  try {
    if (hasOwners) restoreDirectoryOwners(dataDir, idMapping().uids)
  } catch (error) {
    await dismiss()
    throw error
  }
  return {
    cleanUp() {
      try {
        if (hasOwners) makeDirectoriesRemovable(dataDir)
      } catch {
        // The directory was removed, or its disk is full. In both cases no owner was changed.
      }
    },
    dismiss
  }
}
