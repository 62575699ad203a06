// Tests how the history tells writes apart whose revision a restore has let repeat.

import t from 'tap'
import { findCitedWrite } from '../../../../lib/observability/history/why/cited-writes.js'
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

const stamped = (name, revision, generation = 1) => ({ ...write(name, revision), stamp: `${name}.${generation}` })
const life = (component, event) => ({ type: 'component', component, event })
const restarts = (...addresses) => addresses.flatMap(address => [life(address, 'exited'), life(address, 'restarted')])
const author = 'control-0/scheduler'
const servers = ['control-0/apiserver', 'control-1/apiserver']

/** Returns the position of the write that a last record means by this ID, or the sentence about the gap. */
function citedAfter(id, ...entries) {
  const history = historyOf(...entries, { ...write('web-1', 99), from: author })
  const cited = findCitedWrite(history, id, [...history.records()].at(-1) as never)
  return typeof cited === 'string' ? cited : cited.position
}

t.test('a cause is the write with its stamp, whether or not a restore has removed it', async t => {
  const entries = [stamped('db', 1), stamped('web', 2), restore(1, 1, 2), stamped('api', 2)]
  t.equal(citedAfter({ revision: 2, stamp: 'web.1' }, ...entries), 1)
  t.equal(citedAfter({ revision: 2, stamp: 'api.1' }, ...entries), 3)
  t.equal(citedAfter({ revision: 1, stamp: 'db.1' }, ...entries), 0)
  t.equal(citedAfter({ revision: 2, stamp: 'web.1' }, ...entries.slice(0, 3), stamped('web', 2, 2)), 1)
  t.match(citedAfter({ revision: 2, stamp: 'api.1' }, ...entries.slice(0, 3)), /does not have the write/)
})

t.test('of two writes with one ID, the lost one is ruled out only if no cache has outlived the restore', async t => {
  const started = [author, ...servers].map(address => life(address, 'started'))
  const entries = [...started, stamped('web', 2), restore(1, 1, 2), stamped('web', 2)]
  // A trace before format 5 has no stamps.
  for (const id of [{ revision: 2, stamp: 'web.1' }, { revision: 2 }]) {
    t.equal(citedAfter(id, ...entries, ...restarts(...servers, author)), 5)
    for (const restarted of [[], servers, [servers[0], author], [author, ...servers]])
      t.match(citedAfter(id, ...entries, ...restarts(...restarted)), /cannot tell which one/)
  }
})

t.test('a version of an object belongs to the write that the store had at its time', async t => {
  const history = historyOf(...start)
  t.strictSame(
    [2.9e7, 3e7].map(atUs => history.write(2, atUs)?.position),
    [1, 4]
  )
})
