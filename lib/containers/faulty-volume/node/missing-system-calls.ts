// Makes the system calls that `node:fs` lacks, by other means.

import { spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'
import * as net from 'node:net'
import { getSystemErrorName } from 'node:util'
import { fallocateInHelper } from './fallocate-process.js'
import { type ErrorCode, failWith } from './fuse-messages.js'

export const fallocateModes = { keepSize: 1, punchHole: 2, zeroRange: 16 } as const

/** Runs a program, for which `descriptor` is /proc/self/fd/3. */
function runOn(descriptor: number, program: string, args: readonly string[]): void {
  const { status, stderr } = spawnSync(program, args, { stdio: ['ignore', 'ignore', 'pipe', descriptor] })
  if (status !== 0) failWith(String(stderr).includes('No space') ? 'ENOSPC' : 'EOPNOTSUPP')
}

export function fallocate(descriptor: number, mode: number, offset: number, length: number): void {
  const errno = fallocateInHelper(descriptor, mode, offset, length)
  if (errno === 0) return
  if (errno !== undefined) failWith(getSystemErrorName(-errno) as ErrorCode)
  const { keepSize, punchHole, zeroRange } = fallocateModes
  const flags = mode & punchHole ? ['-p'] : [...(mode & keepSize ? ['-n'] : []), ...(mode & zeroRange ? ['-z'] : [])]
  runOn(descriptor, 'fallocate', [...flags, '-o', String(offset), '-l', String(length), '/proc/self/fd/3'])
}

/**
 * Creates a file, FIFO or socket in `directory`. The latter two get a temporary name first, because theirs may be long
 * or not UTF-8.
 */
export function mknod(directory: number, path: Buffer, type: number): void {
  if (type === fs.constants.S_IFREG) return fs.closeSync(fs.openSync(path, 'wx', 0o600))
  if (type !== fs.constants.S_IFIFO && type !== fs.constants.S_IFSOCK) failWith('EPERM')
  const name = randomUUID()
  const temporary = `/proc/self/fd/${directory}/${name}`
  const server = net.createServer().on('error', () => undefined) // If it cannot listen, the rename fails.
  try {
    if (type === fs.constants.S_IFSOCK) server.listen(temporary)
    else runOn(directory, 'mkfifo', [`/proc/self/fd/3/${name}`])
    fs.renameSync(temporary, path)
  } finally {
    server.close()
  }
}

/** Swaps two names. Containers see one step, because the server handles one request at a time. */
export function exchange(directory: number, first: Buffer, second: Buffer): void {
  const temporary = `/proc/self/fd/${directory}/${randomUUID()}`
  fs.renameSync(first, temporary)
  fs.renameSync(second, first)
  fs.renameSync(temporary, second)
}
