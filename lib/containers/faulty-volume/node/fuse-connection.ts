// Mounts a FUSE file system and exchanges its messages with the kernel. It needs neither fusermount nor an addon,
// because the root of a user namespace may pass a descriptor of /dev/fuse to mount(8).

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as net from 'node:net'
import { constants } from 'node:os'
import { pageBytes, type VolumeServerOptions } from '../index.js'
import { type ErrorCode, type FuseReply, FuseRequest, invalidation, transferBytesMax } from './fuse-messages.js'

const mountOptions = 'fd=3,rootmode=40000,user_id=0,group_id=0,allow_other,default_permissions,nodev'
const mountTimeoutMs = 60_000

export class FuseConnection {
  readonly #device = fs.openSync('/dev/fuse', 'r+')
  readonly #header = Buffer.alloc(16)

  constructor({ namespacePid, mountPoint }: VolumeServerOptions) {
    const mount = ['mount', '-inc', '-t', 'fuse', '-o', mountOptions, 'faulty', mountPoint]
    const { status, stderr, error } = spawnSync('nsenter', [`--mount=/proc/${namespacePid}/ns/mnt`, ...mount], {
      stdio: ['ignore', 'ignore', 'pipe', this.#device],
      timeout: mountTimeoutMs
    })
    if (status !== 0) throw error ?? new Error(String(stderr).trim())
  }

  /**
   * Calls `onEnd` when the file system is unmounted and its last user is gone.
   *
   * Node.js reads a device only in its thread pool, which would add two context switches to each request. The event
   * loop polls it if it is wrapped like a pipe. That class is internal, so it is taken from stdin, which is a pipe.
   */
  listen(onRequest: (request: FuseRequest) => void, onEnd: () => void): void {
    const Pipe: new (type: number) => { open(descriptor: number): number } = Reflect.get(
      process.stdin,
      '_handle'
    ).constructor
    const handle = new Pipe(0)
    if (handle.open(this.#device) !== 0) throw new Error(`Node ${process.version} cannot poll /dev/fuse: use Node 26`)
    const buffer = Buffer.alloc(transferBytesMax + pageBytes)
    const callback = (): boolean => {
      onRequest(new FuseRequest(buffer))
      return true
    }
    const options: object = { handle, readable: true, writable: false, onread: { buffer, callback } }
    new net.Socket(options).on('error', onEnd).on('end', onEnd).resume()
  }

  /**
   * Drops the kernel's cache of a file. The kernel may first need replies, so this thread must not wait for it. An
   * error means that the kernel has forgotten the file.
   */
  invalidate(id: number): Promise<void> {
    return new Promise(resolve => fs.write(this.#device, invalidation(id), () => resolve()))
  }

  reply({ unique }: FuseRequest, result: FuseReply | ErrorCode): void {
    const parts = [this.#header, ...(typeof result === 'string' ? [] : result)]
    this.#header.writeUInt32LE(parts.reduce((sum, { length }) => sum + length, 0))
    this.#header.writeInt32LE(typeof result === 'string' ? -(constants.errno[result] ?? constants.errno.EIO) : 0, 4)
    this.#header.writeBigUInt64LE(unique, 8)
    try {
      fs.writevSync(this.#device, parts)
    } catch {
      // The kernel has given up the request, because the file system was unmounted.
    }
  }
}
