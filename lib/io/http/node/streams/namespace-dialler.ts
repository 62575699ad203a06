// NamespaceDialler: connects to localhost in another network namespace, as containerd does for a port-forward.
//
// A thread of Node cannot enter a namespace. So a child process does, makes each connection and hands the socket over: no byte passes
// through it. It ends when its channel closes, which happens also when this thread or process is killed.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'

type Answer = { readonly id: number; readonly code?: string }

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
  readonly #waiting = new Map<number, (result: Socket | Error) => void>()
  #lastId = 0
  #ended: Error | undefined

  /** `path`: of the namespace, such as `/proc/PID/ns/net`. */
  constructor(path: string) {
    const env = { PATH: process.env.PATH } // Without NODE_OPTIONS.
    this.#child = spawn('nsenter', [`--net=${path}`, process.execPath, '-e', script], { env, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
    this.#child.on('message', ({ id, code }: Answer, socket?: Socket) => {
      const settle = this.#waiting.get(id)
      if (settle === undefined) socket?.destroy()
      else settle(socket ?? Object.assign(new Error(code), { code }))
    })
    this.#child.on('error', error => this.#end(error))
    this.#child.on('exit', () => this.#end(new Error("the pod's network namespace is gone")))
  }

  /** Rejects with the system's `code`, if there is one. */
  dial(port: number, timeoutMs: number): Promise<Socket> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended)
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId
      const settle = (result: Socket | Error): void => {
        clearTimeout(timer)
        this.#waiting.delete(id)
        if (result instanceof Error) reject(result)
        else resolve(Object.assign(result, { allowHalfOpen: true }).setNoDelay())
      }
      const timer = setTimeout(() => settle(Object.assign(new Error('i/o timeout'), { code: 'ETIMEDOUT' })), timeoutMs)
      this.#waiting.set(id, settle)
      this.#child.send({ id, port })
    })
  }

  /** Connections that were made stay. */
  close(): void {
    this.#child.kill('SIGKILL')
  }

  #end(error: Error): void {
    this.#ended ??= error
    for (const settle of [...this.#waiting.values()]) settle(error)
  }
}
