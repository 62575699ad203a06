// Tests how a cluster history keeps the recorded causes.

import t from 'tap'
import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'
import { entriesMax } from '../../../../../lib/observability/history/cluster/recorded-causes.js'

const write = (revision: number, resource: string, changes: string[]): any => ({
  what: 'history',
  atUs: revision,
  clusterMs: revision,
  address: 'control-0/apiserver',
  entry: { type: 'write', object: resource, resource, revision, previous: 0, changes }
})

t.test('renewals push out only older renewals', async t => {
  const history = new ClusterHistory()
  const renewals = Array.from({ length: 2 * entriesMax.routine }, (_, index) => write(index + 2, 'leases', []))
  history.add([write(1, 'pods', ['created']), ...renewals])
  t.ok(history.causes.records.length <= entriesMax.routine + 1)
  t.ok(history.causes.at().write(1))
  t.notOk(history.causes.at().write(2))
  t.equal(history.causes.records.at(-1), renewals.at(-1))
  t.strictSame(history.events, [], 'a cause is not an event')
})

t.test('a question about the past, and a rewound run, do not see later causes', async t => {
  const history = new ClusterHistory()
  history.add([write(1, 'pods', ['created']), write(5, 'pods', ['Ready'])])
  t.equal(history.causes.at().lastWriteOf('pods').entry.revision, 5)
  t.equal(history.causes.at(4).lastWriteOf('pods').entry.revision, 1)
  history.truncate(4)
  t.equal(history.causes.at().lastWriteOf('pods').entry.revision, 1)
})
