// Tests that recovered entries use few buffers, and do not keep their segment in memory.

import t from 'tap'
import { type WalEntry, type WalRecovered, WalWriter } from '../../../../lib/store/wal/index.js'
import { identity, recover } from './random-logs.js'

t.test('small entries share one buffer, and a large entry has its own', async t => {
  const entries = [100, 200, 100_000, 300].map(
    (length, at): WalEntry => ({ index: at + 1, term: 1, kind: 'normal', data: new Uint8Array(length).fill(at + 1) })
  )
  const segment = new WalWriter(identity).encode({ entries })
  const recovered = (recover([segment]) as WalRecovered).entries
  segment.bytes.fill(0)
  t.ok(entries.every(({ data }, at) => Buffer.compare(data, recovered[at].data) === 0))
  const lengths = [...new Set(recovered.map(({ data }) => data.buffer))].map(({ byteLength }) => byteLength)
  t.strictSame(lengths, [600, 100_000])
})
