// Which state a read shows: every combination of resourceVersion, resourceVersionMatch, limit, continue and sendInitialEvents that upstream
// documents ("Resource versions" of the API concepts), for get, list, watch and deletecollection.

import t from 'tap'
import { type Answer, TestCluster } from '../fixture-cluster.js'

const cluster = await TestCluster.start()
t.teardown(() => cluster.close())
const path = '/api/v1/namespaces/default/configmaps'
const named = (name: string) => ({ metadata: { name } })
const revision = (): string => String(cluster.store.mvcc.revision)

// `then`: a, b and c. `now`: b was changed, c is gone, d came.
for (const name of ['a', 'b', 'c']) await cluster.post(path, named(name))
const { continue: token } = (await cluster.get(`${path}?limit=1`)).body.metadata
const then = revision()
await cluster.patch(`${path}/b`, 'merge-patch+json', { data: { x: 'y' } })
await cluster.remove(`${path}/c`)
await cluster.post(path, named('d'))
await cluster.settle()
const now = revision()
const future = 'resourceVersion=99999999'
// Each takes three seconds to be refused: they are asked while others are answered.
const early = [
  cluster.get(`${path}?${future}`),
  cluster.get(`${path}?${future}&resourceVersionMatch=Exact`),
  cluster.get(`${path}/d?${future}`),
  cluster.remove(`${path}?dryRun=All&${future}`)
]

const show = ({ status, body }: Answer): string =>
  status === 200 && body.items !== undefined
    ? `${body.items.map((one: { metadata: { name: string } }) => one.metadata.name).join(' ')} at ${body.metadata.resourceVersion}`
    : `${status} ${status === 200 ? body.metadata.name : body.reason}`

t.test('lists', async t => {
  const current = `a b d at ${now}`
  const rows: readonly (readonly [query: string, expected: string])[] = [
    // Nothing said of the match.
    ['', current],
    ['resourceVersion=0', current],
    [`resourceVersion=${then}`, current],
    ['limit=2', `a b at ${now}`],
    ['limit=2&resourceVersion=0', current],
    [`limit=2&resourceVersion=${then}`, `a b at ${then}`],
    [`limit=9&resourceVersion=${then}`, `a b c at ${then}`],
    [`limit=9&continue=${token}`, `b c at ${then}`],
    [`limit=1&continue=${token}&resourceVersion=0`, `b at ${then}`],
    [`limit=9&continue=${token}&resourceVersion=${then}`, '400 BadRequest'],
    // Exact
    ['resourceVersionMatch=Exact', '422 Invalid'],
    ['resourceVersionMatch=Exact&resourceVersion=0', '422 Invalid'],
    [`resourceVersionMatch=Exact&resourceVersion=${then}`, `a b c at ${then}`],
    ['resourceVersionMatch=Exact&limit=2', '422 Invalid'],
    ['resourceVersionMatch=Exact&limit=2&resourceVersion=0', '422 Invalid'],
    [`resourceVersionMatch=Exact&limit=2&resourceVersion=${then}`, `a b at ${then}`],
    // NotOlderThan
    ['resourceVersionMatch=NotOlderThan', '422 Invalid'],
    ['resourceVersionMatch=NotOlderThan&resourceVersion=0', current],
    [`resourceVersionMatch=NotOlderThan&resourceVersion=${then}`, current],
    ['resourceVersionMatch=NotOlderThan&limit=2', '422 Invalid'],
    ['resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=0', current],
    [`resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=${then}`, `a b at ${now}`],
    [`resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=${then}&continue=${token}`, '422 Invalid'],
    // Others
    ['sendInitialEvents=true', '422 Invalid'],
    ['allowWatchBookmarks=true', current],
    ['resourceVersion=-1', '400 BadRequest'],
    ['continue=x', '400 BadRequest'],
    ['limit=x', '400 BadRequest']
  ]
  for (const [query, expected] of rows) t.equal(show(await cluster.get(`${path}?${query}`)), expected, query)
})

t.test('single objects', async t => {
  const rows: readonly (readonly [query: string, expected: string])[] = [
    ['', '200 d'],
    ['resourceVersion=0', '200 d'],
    [`resourceVersion=${then}`, '200 d'],
    ['resourceVersion=x', '400 BadRequest']
  ]
  for (const [query, expected] of rows) t.equal(show(await cluster.get(`${path}/d?${query}`)), expected, query)
})

t.test('watches', async t => {
  const state = ['ADDED a', 'ADDED b', 'ADDED d']
  const sends = 'resourceVersionMatch=NotOlderThan&sendInitialEvents='
  const marked = [...state, `BOOKMARK ${now}`]
  const rows: readonly (readonly [query: string, expected: readonly string[] | number])[] = [
    ['', state],
    ['resourceVersion=0', state],
    [`resourceVersion=${then}`, ['MODIFIED b', 'DELETED c', 'ADDED d']],
    [`resourceVersion=${now}`, []],
    ['allowWatchBookmarks=1', marked],
    ['allowWatchBookmarks=1&resourceVersion=0', marked],
    [`allowWatchBookmarks=1&resourceVersion=${now}`, []],
    [`${sends}true`, state],
    [`${sends}true&resourceVersion=0`, state],
    [`${sends}true&resourceVersion=${then}`, state],
    [`${sends}true&allowWatchBookmarks=1`, marked],
    [`${sends}true&allowWatchBookmarks=1&resourceVersion=0`, marked],
    [`${sends}true&allowWatchBookmarks=1&resourceVersion=${then}`, marked],
    [`${sends}false`, []],
    [`${sends}false&resourceVersion=0`, []],
    [`${sends}false&resourceVersion=${then}`, ['MODIFIED b', 'DELETED c', 'ADDED d']],
    ['limit=1', state],
    ['sendInitialEvents=true', 422],
    ['resourceVersionMatch=NotOlderThan', 422],
    [`resourceVersionMatch=Exact&resourceVersion=${then}`, 422],
    [`${sends}true&continue=x`, 422]
  ]
  const opened = rows.map(([query]) => cluster.watch(`${path}?watch=1&${query}`))
  await cluster.settle()
  // Whoever is there by now is told of this, after all that it was told before.
  await cluster.post(path, named('last'))
  for (const [index, watching] of opened.entries()) {
    const [query, expected] = rows[index] as (typeof rows)[number]
    await cluster.until(query, () => watching.refused !== undefined || watching.types.at(-1) === 'ADDED last')
    const seen = watching.events.map(({ type, object: { metadata } }) => `${type} ${metadata.name ?? metadata.resourceVersion}`)
    t.strictSame(watching.refused?.status ?? seen.slice(0, -1), expected, query)
    watching.close()
  }
  await cluster.remove(`${path}/last`)
})

t.test('deletions of collections select as lists do', async t => {
  const at = revision()
  const rows: readonly (readonly [query: string, expected: string])[] = [
    ['', `a b d at ${at}`],
    ['limit=1', `a at ${at}`],
    [`resourceVersion=${then}`, `a b d at ${at}`],
    [`limit=9&continue=${token}`, `b c at ${then}`],
    [`resourceVersionMatch=Exact&resourceVersion=${then}`, `a b c at ${then}`],
    ['resourceVersionMatch=Exact', '422 Invalid'],
    ['sendInitialEvents=true', '422 Invalid']
  ]
  for (const [query, expected] of rows) t.equal(show(await cluster.remove(`${path}?dryRun=All&${query}`)), expected, query)
})

t.test('a revision that is yet to come is waited for, in vain', async t => {
  for (const [at, answer] of (await Promise.all(early)).entries()) t.equal(show(answer), '504 Timeout', `${at}`)
})
