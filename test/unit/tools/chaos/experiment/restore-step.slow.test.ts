// Tests the steps that save and restore a backup in the simulator, and what `why` says afterwards.

import t from 'tap'
import { readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { problemsOf } from '../incidents.js'

const run = (steps, cluster) => problemsOf(JSON.stringify({ cluster, steps }))
const configMap = (name, value = '') => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { value } })
const restore = (name, bumpRevision) => ({ store: { restore: name, bumpRevision, markCompacted: bumpRevision > 0 } })
const pod = name => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: { containers: [{ name, image: 'nginx' }] }
})

t.test('the members keep their roles, and a later backup brings back what a restore has removed', async t => {
  const steps = [
    { apply: [configMap('deleted'), configMap('changed', 'old')] },
    { store: { save: 'early' } },
    { store: { add: 'control-3', learner: true } },
    { apply: [configMap('created'), configMap('changed', 'new')] },
    { delete: 'configmap/deleted' },
    { store: { save: 'late' } },
    restore('early', 1_000),
    { wait: { get: 'configmap/changed', where: { 'data.value': 'old' } } },
    { wait: { parts: 'store', where: { state: 'running' }, count: 4 } },
    { why: 'configmap/changed', contains: ['undid the latest changes'] },
    { why: 'configmap/deleted', contains: ['deleted the ConfigMap', 'brought back the ConfigMap'] },
    restore('late', 2_000),
    { wait: { get: 'configmap/created' } },
    { why: 'configmap/created', contains: ['backup late', 'brought back the ConfigMap'] },
    { why: 'configmap/deleted', contains: ['backup late', 'removed the ConfigMap'] },
    { store: { remove: 'control-3' } }
  ]
  t.strictSame(await run(steps, { nodes: 0 }), [])
})

t.test('without a bump, a write is not seen until the store has passed the lost revisions', async t => {
  const steps = [
    { store: { save: 'early' } },
    { apply: Array.from({ length: 30 }, (_, index) => configMap(`lost-${index}`)) },
    restore('early', 0),
    { apply: pod('unseen'), within: '10s' },
    { wait: '2m' },
    { apply: pod('seen') },
    { wait: { get: 'pod/seen', condition: 'Ready' } },
    { why: 'pod/unseen', contains: ['scheduler has not reacted', 'You restored the store'] },
    { expect: { get: 'pod/unseen', count: 0 }, name: 'a list lacks the pod, because the cache has missed it' }
  ]
  t.strictSame(await run(steps, { nodes: 1, stores: 1 }), [])
})

t.test('without a bump, a ReplicaSet creates no surplus pod while its watch of pods is silent', async t => {
  const labels = { app: 'web' }
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod('web').spec } }
  const steps = [
    { apply: { apiVersion: 'apps/v1', kind: 'ReplicaSet', metadata: { name: 'web' }, spec } },
    { wait: { get: 'pods', condition: 'Ready', count: 1 } },
    { store: { save: 'early' } },
    { apply: [...Array.from({ length: 400 }, (_, index) => configMap(`lost-${index}`)), pod('lost')] },
    restore('early', 0),
    { fault: { action: 'kill', targets: ['control-0/apiserver'] } },
    { wait: '10s' },
    { patch: 'replicaset/web', with: { spec: { replicas: 2 } } },
    { wait: '10s' },
    { patch: 'replicaset/web', with: { metadata: { labels: { synced: 'again' } } } },
    { wait: '10s' },
    { expect: { get: 'pods', count: 2 } }
  ]
  t.strictSame(await run(steps, { nodes: 1, stores: 1 }), [])
})

t.test('the parser says what a restore lacks', async t => {
  const saves = Array.from({ length: 11 }, (_, index) => ({ store: { save: `b${index}` } }))
  for (const [steps, message] of [
    [[restore('a', 0)], /needs an earlier step `store: { save: a }`/],
    [[saves[0], { store: { restore: 'b0', bumpRevision: 1 } }], /`bumpRevision` needs `markCompacted`/],
    [[saves[0], { store: { restore: 'b0', markCompacted: true } }], /`markCompacted` needs `bumpRevision`/],
    [saves, /limit of 10 backups/]
  ] as const)
    t.throws(() => readExperiment('x.yaml', JSON.stringify({ steps }), () => ''), message)
})
