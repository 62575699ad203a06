// Connects to localhost in a pod's network namespace, as containerd does for a port-forward. The child process that
// makes the connections exits when its channel closes, which also happens when this thread or process is killed.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { SocketSource } from '../../../namespace/node/index.js'

// The socket is paused, or the child would read a server's greeting.
const script = `
const dial = (id, port, host, code) => {
  const socket = require('node:net').connect({ host, port }).pause()
  socket.on('connect', () => process.send({ id }, socket))
  socket.on('error', error => (code ? process.send({ id, code }) : dial(id, port, '::1', error.code)))
}
process.on('message', ({ id, port }) => dial(id, port, '127.0.0.1')).on('disconnect', () => process.exit())`

export class NamespaceDialler {
  readonly #child: ChildProcess
  readonly #sockets: SocketSource

  /** `path` is the namespace's file, such as `/proc/PID/ns/net`. */
  constructor(path: string) {
    const env = { PATH: process.env.PATH } // The child must not inherit NODE_OPTIONS.
    this.#child = spawn('nsenter', [`--net=${path}`, process.execPath, '-e', script], {
      env,
      stdio: ['ignore', 'ignore', 'ignore', 'ipc']
    })
    this.#sockets = new SocketSource(this.#child)
  }

  /** On failure, the error has the system's `code` if there is one. */
  async dial(port: number, timeoutMs: number): Promise<Socket> {
    return Object.assign(await this.#sockets.request({ port }, timeoutMs), { allowHalfOpen: true }).setNoDelay()
  }

  /** Stops the child process. Established connections stay open. */
  close(): void {
    this.#child.kill('SIGKILL')
  }
}
