// Starts the process that mounts and serves a faulty volume (volume-process.ts).

import { spawn } from 'node:child_process'
import * as fs from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { VolumeServerInfo, VolumeServerOptions } from '../index.js'

export interface VolumeServer {
  readonly info: VolumeServerInfo
  readonly exited: Promise<void>
  /** Lets the server exit once the volume is unmounted. The end of the calling thread does the same. */
  release(): void
}

const lockSeconds = 60
const stderrCharsMax = 2_000

/** Throws an error with advice if this machine cannot mount faulty volumes. */
export function checkFuse(device = '/dev/fuse'): void {
  try {
    fs.closeSync(fs.openSync(device, 'r+'))
  } catch (error) {
    const advice =
      (error as NodeJS.ErrnoException).code === 'EACCES'
        ? `run \`sudo chmod 666 ${device}\``
        : `run \`sudo modprobe fuse\`, or give kabuki's container \`--device ${device}\``
    throw new Error(`the StorageClass faulty needs ${device}, which cannot be opened: ${advice}`)
  }
}

/** `folder` is a private directory for the server's socket, and `searchPath` is its PATH. */
export function startVolumeServer(
  options: VolumeServerOptions,
  folder: string,
  searchPath: string
): Promise<VolumeServer> {
  const program = fileURLToPath(new URL('./volume-process.js', import.meta.url))
  // The lock waits for the server of the node's previous incarnation.
  const lock = ['--no-fork', '--timeout', String(lockSeconds), options.directory]
  const child = spawn(
    'flock',
    [...lock, process.execPath, '--max-semi-space-size=2', program, JSON.stringify(options)],
    {
      cwd: folder,
      env: { PATH: searchPath, LC_ALL: 'C' },
      detached: true
    }
  )
  let stderr = ''
  child.stderr.on('data', (bytes: Buffer) => (stderr = `${stderr}${bytes}`.slice(-stderrCharsMax)))
  child.stdin.on('error', () => undefined)
  const exited = new Promise<void>(resolve => child.once('close', () => resolve()))
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    createInterface({ input: child.stdout }).once('line', line =>
      resolve({ info: JSON.parse(line), exited, release: () => child.stdin.end() })
    )
    void exited.then(() =>
      reject(new Error(`cannot mount the faulty volume: ${stderr.trim() || 'its previous mount is still in use'}`))
    )
  })
}
