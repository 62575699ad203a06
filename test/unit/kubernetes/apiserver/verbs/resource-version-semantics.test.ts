// Tests which state a get, list, watch or deletecollection sees. It covers every combination of resourceVersion,
// resourceVersionMatch, limit, continue and sendInitialEvents that upstream documents under "Resource versions" in the
// API concepts.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster, type TestResponse } from '../fixture-cluster.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
const path = '/api/v1/namespaces/default/configmaps'
const objectNamed = (name: string) => ({ metadata: { name } })
const revision = (): string => String(cluster.store.mvcc.revision)

// At `oldRevision`, the objects a, b and c exist. By `currentRevision`, b has been modified, c deleted and d created.
for (const name of ['a', 'b', 'c']) await cluster.post(path, objectNamed(name))
const { continue: token } = (await cluster.get(`${path}?limit=1`)).body.metadata
const oldRevision = revision()
await cluster.patch(`${path}/b`, 'merge-patch+json', { data: { x: 'y' } })
await cluster.remove(`${path}/c`)
await cluster.post(path, objectNamed('d'))
await cluster.settle()
const currentRevision = revision()
const future = 'resourceVersion=99999999'
// Each of these requests takes three seconds to time out, so they start here and run alongside the other tests.
const futureRevisionRequests = [
  cluster.get(`${path}?${future}`),
  cluster.get(`${path}?${future}&resourceVersionMatch=Exact`),
  cluster.get(`${path}/d?${future}`),
  cluster.remove(`${path}?dryRun=All&${future}`)
]

const summarize = ({ status, body }: TestResponse): string =>
  status === 200 && body.items !== undefined
    ? `${body.items.map((item: { metadata: { name: string } }) => item.metadata.name).join(' ')} at ${body.metadata.resourceVersion}`
    : `${status} ${status === 200 ? body.metadata.name : body.reason}`

t.test('a list returns the state that its resource version options select', async t => {
  const current = `a b d at ${currentRevision}`
  const rows: readonly (readonly [query: string, expected: string])[] = [
    // Cases without resourceVersionMatch.
    ['', current],
    ['resourceVersion=0', current],
    [`resourceVersion=${oldRevision}`, current],
    ['limit=2', `a b at ${currentRevision}`],
    ['limit=2&resourceVersion=0', current],
    [`limit=2&resourceVersion=${oldRevision}`, `a b at ${oldRevision}`],
    [`limit=9&resourceVersion=${oldRevision}`, `a b c at ${oldRevision}`],
    [`limit=9&continue=${token}`, `b c at ${oldRevision}`],
    [`limit=1&continue=${token}&resourceVersion=0`, `b at ${oldRevision}`],
    [`limit=9&continue=${token}&resourceVersion=${oldRevision}`, '400 BadRequest'],
    // Cases with resourceVersionMatch=Exact.
    ['resourceVersionMatch=Exact', '422 Invalid'],
    ['resourceVersionMatch=Exact&resourceVersion=0', '422 Invalid'],
    [`resourceVersionMatch=Exact&resourceVersion=${oldRevision}`, `a b c at ${oldRevision}`],
    ['resourceVersionMatch=Exact&limit=2', '422 Invalid'],
    ['resourceVersionMatch=Exact&limit=2&resourceVersion=0', '422 Invalid'],
    [`resourceVersionMatch=Exact&limit=2&resourceVersion=${oldRevision}`, `a b at ${oldRevision}`],
    // Cases with resourceVersionMatch=NotOlderThan.
    ['resourceVersionMatch=NotOlderThan', '422 Invalid'],
    ['resourceVersionMatch=NotOlderThan&resourceVersion=0', current],
    [`resourceVersionMatch=NotOlderThan&resourceVersion=${oldRevision}`, current],
    ['resourceVersionMatch=NotOlderThan&limit=2', '422 Invalid'],
    ['resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=0', current],
    [`resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=${oldRevision}`, `a b at ${currentRevision}`],
    [`resourceVersionMatch=NotOlderThan&limit=2&resourceVersion=${oldRevision}&continue=${token}`, '422 Invalid'],
    // Other options and malformed values.
    ['sendInitialEvents=true', '422 Invalid'],
    ['allowWatchBookmarks=true', current],
    ['resourceVersion=-1', '400 BadRequest'],
    ['continue=x', '400 BadRequest'],
    ['limit=x', '400 BadRequest']
  ]
  for (const [query, expected] of rows) t.equal(summarize(await cluster.get(`${path}?${query}`)), expected, query)
})

t.test('a get returns the current object for any past resource version', async t => {
  const rows: readonly (readonly [query: string, expected: string])[] = [
    ['', '200 d'],
    ['resourceVersion=0', '200 d'],
    [`resourceVersion=${oldRevision}`, '200 d'],
    ['resourceVersion=x', '400 BadRequest']
  ]
  for (const [query, expected] of rows) t.equal(summarize(await cluster.get(`${path}/d?${query}`)), expected, query)
})

t.test('a watch starts with the events that its resource version options select', async t => {
  const initialEvents = ['ADDED a', 'ADDED b', 'ADDED d']
  const sendInitialEventsQuery = 'resourceVersionMatch=NotOlderThan&sendInitialEvents='
  const initialEventsWithBookmark = [...initialEvents, `BOOKMARK ${currentRevision}`]
  const rows: readonly (readonly [query: string, expected: readonly string[] | number])[] = [
    ['', initialEvents],
    ['resourceVersion=0', initialEvents],
    [`resourceVersion=${oldRevision}`, ['MODIFIED b', 'DELETED c', 'ADDED d']],
    [`resourceVersion=${currentRevision}`, []],
    ['allowWatchBookmarks=1', initialEventsWithBookmark],
    ['allowWatchBookmarks=1&resourceVersion=0', initialEventsWithBookmark],
    [`allowWatchBookmarks=1&resourceVersion=${currentRevision}`, []],
    [`${sendInitialEventsQuery}true`, initialEvents],
    [`${sendInitialEventsQuery}true&resourceVersion=0`, initialEvents],
    [`${sendInitialEventsQuery}true&resourceVersion=${oldRevision}`, initialEvents],
    [`${sendInitialEventsQuery}true&allowWatchBookmarks=1`, initialEventsWithBookmark],
    [`${sendInitialEventsQuery}true&allowWatchBookmarks=1&resourceVersion=0`, initialEventsWithBookmark],
    [`${sendInitialEventsQuery}true&allowWatchBookmarks=1&resourceVersion=${oldRevision}`, initialEventsWithBookmark],
    [`${sendInitialEventsQuery}false`, []],
    [`${sendInitialEventsQuery}false&resourceVersion=0`, []],
    [`${sendInitialEventsQuery}false&resourceVersion=${oldRevision}`, ['MODIFIED b', 'DELETED c', 'ADDED d']],
    ['limit=1', initialEvents],
    ['sendInitialEvents=true', 422],
    ['resourceVersionMatch=NotOlderThan', 422],
    [`resourceVersionMatch=Exact&resourceVersion=${oldRevision}`, 422],
    [`${sendInitialEventsQuery}true&continue=x`, 422]
  ]
  const watches = rows.map(([query]) => cluster.watch(`${path}?watch=1&${query}`))
  await cluster.settle()
  // This object marks the end of the test. Every open watch receives its event after all earlier events.
  await cluster.post(path, objectNamed('last'))
  for (const [index, watch] of watches.entries()) {
    const [query, expected] = rows[index] as (typeof rows)[number]
    await cluster.until(query, () => watch.rejection !== undefined || watch.types.at(-1) === 'ADDED last')
    const received = watch.events.map(
      ({ type, object: { metadata } }) => `${type} ${metadata.name ?? metadata.resourceVersion}`
    )
    t.strictSame(watch.rejection?.status ?? received.slice(0, -1), expected, query)
    watch.close()
  }
  await cluster.remove(`${path}/last`)
})

t.test('deletecollection handles resource version options as a list does', async t => {
  const at = revision()
  const rows: readonly (readonly [query: string, expected: string])[] = [
    ['', `a b d at ${at}`],
    ['limit=1', `a at ${at}`],
    [`resourceVersion=${oldRevision}`, `a b d at ${at}`],
    [`limit=9&continue=${token}`, `b c at ${oldRevision}`],
    [`resourceVersionMatch=Exact&resourceVersion=${oldRevision}`, `a b c at ${oldRevision}`],
    ['resourceVersionMatch=Exact', '422 Invalid'],
    ['sendInitialEvents=true', '422 Invalid']
  ]
  for (const [query, expected] of rows)
    t.equal(summarize(await cluster.remove(`${path}?dryRun=All&${query}`)), expected, query)
})

t.test('a request for a future revision times out with 504', async t => {
  for (const [at, response] of (await Promise.all(futureRevisionRequests)).entries())
    t.equal(summarize(response), '504 Timeout', `request ${at} times out`)
})
