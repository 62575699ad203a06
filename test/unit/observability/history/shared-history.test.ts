// Tests the shared memory that holds a cluster's history on threads.

import t from 'tap'
import {
  HistoryReader,
  HistoryWriter,
  historyMemoryBytes
} from '../../../../lib/runtime/threads/history/shared-history.js'

function setUp() {
  const memory = new SharedArrayBuffer(historyMemoryBytes)
  const reader = new HistoryReader(memory)
  const newWriter = () => {
    const writer = new HistoryWriter(memory)
    return (id, tier = 'changes', client = '') =>
      writer.append(tier as never, 0, 0, 'a/b', { type: 'hit', id: String(id), client })
  }
  return { newWriter, read: () => reader.read().map(({ entry }) => (entry as { id: string }).id) }
}

t.test('a reader gets the entries of all threads and tiers once, in order', async t => {
  const { newWriter, read } = setUp()
  const one = newWriter()
  const other = newWriter()
  one('a')
  other('b€😀', 'faults')
  one('c', 'routine')
  other('d')
  t.strictSame(read(), ['a', 'b€😀', 'c', 'd'])
  one('too large', 'changes', '€'.repeat(11_000))
  one('e', 'changes', '€'.repeat(10_000))
  t.strictSame(read(), ['e'])
  t.strictSame(read(), [])
})

t.test('a full tier drops its oldest entries, and none of another tier', async t => {
  const { newWriter, read } = setUp()
  const busy = newWriter()
  const idle = newWriter()
  idle('change')
  idle('early', 'routine')
  for (let index = 0; index < 5_000; index++) busy(index, 'routine', 'x'.repeat(1_000))
  idle('late', 'routine')
  const ids = read()
  const kept = ids.slice(1, -1).map(Number)
  t.strictSame([ids[0], ids.at(-1)], ['change', 'late'], 'a thread whose block was reused takes a new one')
  t.ok(kept.length > 1_800 && kept.length < 2_100, `${kept.length} entries fill 2 MiB`)
  t.ok(kept.every((id, index) => id === 5_000 - kept.length + index))
})
