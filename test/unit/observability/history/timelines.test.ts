// Tests how the history tells writes apart whose revision a restore has let repeat.

import t from 'tap'
import { History } from '../../../../lib/observability/history/why/index.js'

const write = (object, revision, previous = 0) => ({
  type: 'write',
  object: `Pod/default/${object}`,
  resource: 'pods',
  revision,
  previous,
  changes: [previous === 0 ? 'created' : 'Ready']
})
const restore = (backupRevision, backupTerm, term) => ({
  type: 'restore',
  id: `store-restore-${term}`,
  backupRevision,
  backupTerm,
  revision: backupRevision,
  term
})
const historyOf = (...entries) =>
  new History(
    entries.map((entry, index) => ({ what: 'history', atUs: index * 1e7, clusterMs: index * 1e4, address: 'a', entry }))
  )
const lastOf = (history, name) => history.lastWriteOf(`Pod/default/${name}`)
const positionsOf = (history, name) => [...history.lineage(lastOf(history, name))].map(({ position }) => position)

const start = [write('db', 1), write('web', 2), write('db', 3, 1), restore(1, 1, 2), write('db', 2, 1), write('api', 3)]

t.test('an object descends from the writes that the store still has', async t => {
  const history = historyOf(...start)
  t.strictSame(
    ['db', 'web', 'api'].map(name => positionsOf(history, name)),
    [[4, 0], [], [5]]
  )
})

t.test('the backup of an earlier timeline brings its writes back, and one of another cluster has none', async t => {
  const undone = historyOf(...start, restore(3, 1, 3))
  t.strictSame(
    ['db', 'web', 'api'].map(name => positionsOf(undone, name)),
    [[2, 0], [1], []]
  )
  const foreign = historyOf(...start, restore(3, undefined, 3))
  t.strictSame(
    ['db', 'web', 'api'].map(name => positionsOf(foreign, name)),
    [[], [], []]
  )
})

t.test('a cause is a lost write while its revision is unused, and else the write to the related object', async t => {
  const history = historyOf(...start, write('web-1', 4), write('api-1', 5))
  const records = [...history.records()]
  const citedBy = (position, revision) => history.timelines.findCited(revision, records[position])?.position
  t.strictSame([citedBy(2, 2), citedBy(4, 3), citedBy(6, 2), citedBy(7, 3), citedBy(7, 1)], [1, 2, 1, 5, 0])
})
