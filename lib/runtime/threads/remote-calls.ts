// Implements calls between the main thread and a worker with comlink. A call takes about 90 µs, so this is only for
// controlling the runtime. Envelopes between actors never use it.

import type { MessagePort, Worker } from 'node:worker_threads'
import { expose as comlinkExpose, transfer, wrap } from 'comlink/dist/esm/comlink.mjs'
import nodeEndpoint from 'comlink/dist/esm/node-adapter.mjs'

/** A one-way call of the method named by `notified`. It stays in order with the other calls, and comlink ignores it. */
interface Notification {
  readonly notified?: string
  readonly args: readonly unknown[]
}

export function expose(object: object, port: MessagePort): void {
  comlinkExpose(object, nodeEndpoint(port))
  port.on('message', ({ notified: method, args }: Notification) => {
    if (method !== undefined)
      Reflect.get(object, method)
        .apply(object, args)
        .catch(() => undefined)
  })
}

/**
 * Returns a proxy for the object exposed at the other end. Every method of `T` must return a promise. The methods in
 * `notifications` are one-way and resolve immediately, because an unused response would wake the caller's thread
 * needlessly.
 */
export function createRemoteProxy<T extends object>(
  port: MessagePort | Worker,
  notifications: readonly (keyof T & string)[] = []
): T {
  const notify =
    (method: string) =>
    async (...args: unknown[]): Promise<void> =>
      port.postMessage({ notified: method, args } satisfies Notification, [])
  const notifiers = new Map<PropertyKey, unknown>(notifications.map(name => [name, notify(name)]))
  return new Proxy(wrap(nodeEndpoint(port)) as T, {
    get: (wrapped, name) => notifiers.get(name) ?? Reflect.get(wrapped, name)
  })
}

/** Marks `value` so that `port`, which it holds, is moved rather than copied. */
export const withTransferredPort = <T>(value: T, port: MessagePort): T => transfer(value, [port])
