// Tests the lines that describe what an actor is doing.

import t from 'tap'
import { describeActivity } from '../../../../lib/kubernetes/health/index.js'

const idle = { mailbox: 0, queues: [], caches: [], apiservers: [], timers: [] }
const cache = (kind: string, more = {}) => ({ kind, selector: '', revision: 5, objects: 1, ...more })

t.test('an idle actor without an API client has nothing to show', async t =>
  t.strictSame(describeActivity(idle, Number), {})
)

t.test("a cache's lag is counted for its own kind, namespace and selectors", async t => {
  const queries = []
  const selector = 'tier in (a,b),spec.nodeName=w1'
  describeActivity({ ...idle, caches: [cache('Ingress.networking.k8s.io', { namespace: 'shop', selector })] }, query =>
    queries.push(query)
  )
  const selectors = { labelSelector: 'tier in (a,b)', fieldSelector: 'spec.nodeName=w1' }
  t.strictSame(queries, [{ kind: 'Ingress', group: 'networking.k8s.io', namespace: 'shop', ...selectors, revision: 5 }])
})

t.test('a long list of caches starts with those that are not up to date', async t => {
  const current = Array.from({ length: 20 }, () => cache('Job'))
  const caches = [
    ...current,
    cache('Pod'),
    cache('Node'),
    cache('Secret', { revision: 0, objects: 0, error: 'forbidden' })
  ]
  const lines = describeActivity({ ...idle, caches }, ({ kind }) => ({ Job: 0, Pod: 2 })[kind]).caches
  t.strictSame(lines.slice(0, 4), [
    'Pod: 1 object, 2 changes behind',
    'Node: 1 object, at revision 5, lag unknown',
    'Secret: 0 objects, not listed yet; forbidden',
    'Job: 1 object, up to date'
  ])
  t.equal(lines.at(-1), 'and 11 more, all up to date')
})

t.test('queued keys and timers say what they wait for', async t => {
  const queue = {
    processing: ['a'],
    queued: ['b'],
    queuedCount: 3,
    delayed: [{ key: 'c', inMs: 1500 }],
    delayedCount: 1
  }
  const timers = [
    { name: 'c0/apiserver', kind: 'ask', clock: 'monotonic', inMs: 20 },
    { name: 'next', kind: 'next', clock: 'monotonic', inMs: 30 },
    { name: 'pods', kind: 'timer', clock: 'cluster', inMs: 40 }
  ]
  t.strictSame(describeActivity({ ...idle, queues: [queue], timers }, Number), {
    queuedKeys: ['a: in progress', 'b: waiting', 'and 2 more waiting', 'c: due in 1.5s'],
    timers: ['a request to c0/apiserver times out in 20ms', 'timer pods fires in 40ms (cluster clock)']
  })
})
