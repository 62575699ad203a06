// Tests when a thread batches its outgoing messages, and how large the batches on a link are.

import { MessageChannel } from 'node:worker_threads'
import t from 'tap'
import {
  deferredFlushMsMax,
  FlushPolicy,
  immediateFlushMsMax
} from '../../../../lib/runtime/threads/links/flush-policy.js'
import { Link, linkStateBytes } from '../../../../lib/runtime/threads/links/link.js'

t.test('a busy thread batches its messages for a limited time, and stops batching after a flush', async t => {
  let nowMs = 0
  const backlog = new FlushPolicy(() => nowMs)
  const table: [atMs: number, then: 'begin' | 'end', isBehind: boolean, mayGather: boolean][] = [
    [0, 'begin', false, false],
    [immediateFlushMsMax, 'begin', false, false],
    [2 * immediateFlushMsMax, 'begin', true, true],
    [deferredFlushMsMax, 'begin', true, false],
    [deferredFlushMsMax, 'end', false, false],
    [1000, 'begin', false, false]
  ]
  for (const [atMs, method, ...expected] of table) {
    nowMs = atMs
    backlog[method]()
    t.strictSame(
      [backlog.isBehind, backlog.canDeferFlush],
      expected,
      `the batching state is correct after ${method} at ${atMs} ms`
    )
  }
})

t.test('messages to another thread are posted in batches of 16, or 128 while the sending thread is behind', async t => {
  for (const isBehind of [false, true]) {
    const ignore = (): void => undefined
    const side = { port: new MessageChannel().port1, state: new SharedArrayBuffer(linkStateBytes), side: 0 } as const
    const link = new Link(1, side, {
      flushPolicy: { isBehind },
      received: ignore,
      pending: ignore,
      unsendable: ignore,
      closed: ignore
    })
    for (let id = 0; id < 256; id++)
      link.send({ kind: 'tell', from: 'a', to: 'b', incarnation: 0, id, type: 'hello', body: id, count: 0 })
    t.equal(link.posts, isBehind ? 2 : 16)
    link.close()
  }
})
