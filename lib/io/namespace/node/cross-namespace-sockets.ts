// Obtains sockets from a child process in another network namespace, which a Node thread cannot enter.
//
// The child receives `{ id, …request }`, and responds with `{ id }` and the socket, or with `{ id, code }` if it
// failed. A socket stays in the namespace where it was created, so no traffic passes through the child.

import type { ChildProcess } from 'node:child_process'
import type { Socket } from 'node:net'

const waitingMax = 4096

export class SocketSource {
  readonly #child: ChildProcess
  readonly #waiting = new Map<number, (result: unknown) => void>()
  #lastId = 0

  constructor(child: ChildProcess) {
    this.#child = child
    child.on(
      'message',
      ({ id, code = 'ECONNREFUSED' }: { readonly id?: number; readonly code?: string }, socket?: Socket) => {
        if (id === undefined) return
        const settle = this.#waiting.get(id)
        if (settle === undefined) socket?.destroy()
        else settle(socket?.on('error', () => undefined) ?? Object.assign(new Error(code), { code }))
      }
    )
    const fail = (error: Error): void => {
      for (const settle of [...this.#waiting.values()]) settle(error)
    }
    child.on('error', fail).on('exit', () => fail(new Error('the network namespace is gone')))
  }

  /** Rejects with the system's `code`, if there is one. Only TCP requests may have a timeout. */
  request<S = Socket>(request: object, timeoutMs?: number): Promise<S> {
    return new Promise((resolve, reject) => {
      if (!this.#child.connected) return reject(new Error('the network namespace is gone'))
      if (this.#waiting.size >= waitingMax) return reject(new Error('too many pending connections'))
      const id = ++this.#lastId
      const settle = (result: unknown): void => {
        clearTimeout(timer)
        this.#waiting.delete(id)
        if (result instanceof Error) reject(result)
        else resolve(result as S)
      }
      const timeOut = (): void => settle(Object.assign(new Error('i/o timeout'), { code: 'ETIMEDOUT' }))
      const timer = timeoutMs === undefined ? undefined : setTimeout(timeOut, timeoutMs)
      this.#waiting.set(id, settle)
      this.#child.send({ ...request, id })
    })
  }
}
