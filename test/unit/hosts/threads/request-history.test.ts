// Tests the size limits of a cluster's request history. A read returns either all matching entries or an error.

import t from 'tap'
import { RequestHistory } from '../../../../lib/hosts/threads/control/request-history.js'
import type { RecordedRequest } from '../../../../lib/kubernetes/apiserver/index.js'

const newHistory = () => new RequestHistory({ topology: { machines: [] } } as never)
const many = (count: number, more: Partial<RecordedRequest>): RecordedRequest[] =>
  Array(count).fill({ user: 'ann', groups: [], code: 200, changes: [], subresource: '', ...more })

t.test('recorded reads do not evict recorded writes from the history', async t => {
  const history = newHistory()
  history.add([
    ...many(1, { verb: 'create' }),
    ...many(50_001, { verb: 'get' }),
    ...many(1, { verb: 'get', subresource: 'exec' })
  ])
  const sequences = async (options: object) => (await history.read(options)).map(({ sequence }) => sequence)
  t.strictSame(await sequences({}), [1, 50_003])
  await t.rejects(sequences({ reads: true }), /has dropped older ones: .* \{ after: 2 \}/)
  t.equal((await sequences({ reads: true, after: 2 })).length, 50_001)
  await history.clear()
  history.add(many(1, { verb: 'get' }))
  t.strictSame(await sequences({ reads: true }), [50_004])
})

t.test('a large entry counts as several towards the history limit', async t => {
  const history = newHistory()
  history.add([...many(49_995, { verb: 'create' }), ...many(1, { verb: 'create', command: ['x'.repeat(10_000)] })])
  await t.rejects(history.read({}), /\{ after: 5 \}/)
})
