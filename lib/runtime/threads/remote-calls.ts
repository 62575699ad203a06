// Remote calls: calls between the main thread and a worker, by comlink. For the runtime's own control only (about
// 90 µs a call); envelopes between actors never come this way.

import type { MessagePort, Worker } from 'node:worker_threads'
import { expose as comlinkExpose, transfer, wrap } from 'comlink/dist/esm/comlink.mjs'
import nodeEndpoint from 'comlink/dist/esm/node-adapter.mjs'

/** A call that is not answered. It keeps its place among the others, and comlink passes it over. */
interface Notification {
  readonly notified?: string
  readonly args: readonly unknown[]
}

export function expose(object: object, port: MessagePort): void {
  comlinkExpose(object, nodeEndpoint(port))
  port.on('message', ({ notified, args }: Notification) => {
    if (notified !== undefined)
      Reflect.get(object, notified)
        .apply(object, args)
        .catch(() => undefined)
  })
}

/**
 * The object exposed at the other end; every method of `T` must return a promise. Those of `notifications` resolve at once: an answer that
 * nobody waits for would wake the caller's thread for nothing.
 */
export function remote<T extends object>(port: MessagePort | Worker, notifications: readonly (keyof T & string)[] = []): T {
  const notify =
    (notified: string) =>
    async (...args: unknown[]): Promise<void> =>
      port.postMessage({ notified, args } satisfies Notification)
  const own = new Map<PropertyKey, unknown>(notifications.map(name => [name, notify(name)]))
  return new Proxy(wrap(nodeEndpoint(port)) as T, { get: (wrapped, name) => own.get(name) ?? Reflect.get(wrapped, name) })
}

/** Marks `value` so that `port`, which it holds, is moved rather than copied. */
export const moving = <T>(value: T, port: MessagePort): T => transfer(value, [port])
