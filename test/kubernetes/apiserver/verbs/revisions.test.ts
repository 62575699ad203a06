// Tests which state a get, list, watch or deletecollection sees. It covers every combination of resourceVersion,
// resourceVersionMatch, limit, continue and sendInitialEvents that upstream documents under "Resource versions" in the
// API concepts.

import t from 'tap'
import { type Answer, TestCluster } from '../fixture-cluster.js'

const cluster = await TestCluster.start()
t.teardown(() => cluster.close())
const path = '/api/v1/namespaces/default/configmaps'
const named = (name: string) => ({ metadata: { name } })
const revision = (): string => String(cluster.store.mvcc.revision)

// At `then`, the objects a, b and c exist. By `now`, b has been modified, c deleted and d created.
for (const name of ['a', 'b', 'c']) await cluster.post(path, named(name))
const { continue: token } = (await cluster.get(`${path}?limit=1`)).body.metadata
const then = revision()
await cluster.patch(`${path}/b`, 'merge-patch+json', { data: { x: 'y' } })
await cluster.remove(`${path}/c`)
await cluster.post(path, named('d'))
await cluster.settle()
const now = revision()
const future = 'resourceVersion=99999999'
// Each of these requests takes three seconds to time out, so they start here and run alongside the other tests.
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

t.test('a list returns the state that its resource version options select', async t => {
  const current = `a b d at ${now}`
  const rows: readonly (readonly [query: string, expected: string])[] = [
    // Cases without resourceVersionMatch.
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
    // Cases with resourceVersionMatch=Exact.
    ['resourceVersionMatch=Exact', '422 Invalid'],
    ['resourceVersionMatch=Exact&resourceVersion=0', '422 Invalid'],
    [`resourceVersionMatch=Exact&resourceVersion=${then}`, `a b c at ${then}`],
    ['resourceVersionMatch=Exact&limit=2', '422 Invalid'],
    ['resourceVersionMatch=Exact&limit=2&resourceVersion=0', '422 Invalid'],
    [`resourceVersionMatch=Exact&limit=2&resourceVersion=${then}`, `a b at ${then}`],
    // Cases with resourceVersionMatch=NotOlderThan.
    ['resourceVersionMatch=NotOlderThan', '422 Invalid'],
    ['resourceVersionMatch=NotOlderThan&resourceVersion=0', current],
    [`resourceVersionMatch=NotOlderThan&resourceVersion=${then}`, current],
    ['resourceVersionMatch=NotOlderThan&limit=2', '422 Invalid'],
    ['resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=0', current],
    [`resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=${then}`, `a b at ${now}`],
    [`resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=${then}&continue=${token}`, '422 Invalid'],
    // Other options and malformed values.
    ['sendInitialEvents=true', '422 Invalid'],
    ['allowWatchBookmarks=true', current],
    ['resourceVersion=-1', '400 BadRequest'],
    ['continue=x', '400 BadRequest'],
    ['limit=x', '400 BadRequest']
  ]
  for (const [query, expected] of rows) t.equal(show(await cluster.get(`${path}?${query}`)), expected, query)
})

t.test('a get returns the current object for any past resource version', async t => {
  const rows: readonly (readonly [query: string, expected: string])[] = [
    ['', '200 d'],
    ['resourceVersion=0', '200 d'],
    [`resourceVersion=${then}`, '200 d'],
    ['resourceVersion=x', '400 BadRequest']
  ]
  for (const [query, expected] of rows) t.equal(show(await cluster.get(`${path}/d?${query}`)), expected, query)
})

t.test('a watch starts with the events that its resource version options select', async t => {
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
  // This object marks the end of the test. Every open watch receives its event after all earlier events.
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

t.test('deletecollection handles resource version options as a list does', async t => {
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

t.test('a request for a future revision times out with 504', async t => {
  for (const [at, answer] of (await Promise.all(early)).entries()) t.equal(show(answer), '504 Timeout', `request ${at} times out`)
})
