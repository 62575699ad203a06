// Tests how long the watch cache keeps events, and how far a watcher may lag.

import t from 'tap'
import { watcherBufferOf } from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/history-capacity.js'
import { Cacher } from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/watch-cache.js'
import { configMapKind } from '../../../../../lib/kubernetes/kinds/index.js'

function createWriter() {
  const cacher = new Cacher(configMapKind)
  const value = cacher.format.encode({ metadata: { namespace: 'a', name: 'b' } })
  let modRevision = 0
  let nowMs = 0
  /** Returns how many events are kept afterwards. */
  return (count: number, everyMs: number): number => {
    for (let written = 0; written < count; written++) {
      nowMs += everyMs
      cacher.apply({ type: 'put', kv: { key: `${cacher.prefix}a/b`, value, modRevision: ++modRevision } }, nowMs)
    }
    return cacher.eventsSince(cacher.historyStartRevision).length
  }
}

t.test('the history doubles to keep 75 s, and halves when its newest quarter is older than that', async t => {
  const write = createWriter()
  t.equal(write(300, 1_000), 100)
  t.equal(write(5_000, 100), 800)
  t.equal(write(1, 76_000), 400)
  t.equal(write(10, 76_000), 100)
})

t.test('the history has at most 102,400 events', async t => {
  t.equal(createWriter()(103_000, 0), 102_400)
})

t.test("a watcher's buffer holds about a second of events", async t => {
  t.equal(watcherBufferOf(100, false, false), 10)
  t.equal(watcherBufferOf(3_200, false, false), 43)
  t.equal(watcherBufferOf(102_400, false, false), 100)
  t.equal(watcherBufferOf(102_400, true, false), 1_000)
  t.equal(watcherBufferOf(102_400, true, true), 10)
})
