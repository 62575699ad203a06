// Tests how the paths and values of conditions are checked against schemas.

import { globSync, readFileSync } from 'node:fs'
import t from 'tap'
import { readResource } from '../../../../../lib/io/resources/node/port.js'
import { parseJsonPath, parseSchemas } from '../../../../../lib/kubernetes/object/index.js'
import { readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { componentSchema } from '../../../../../lib/tools/chaos/experiment/spelling/kind-schemas.js'
import { knownWordsOf } from '../../../../../lib/tools/chaos/experiment/spelling/known-words.js'
import { checkPath } from '../../../../../lib/tools/chaos/experiment/spelling/path-check.js'
import { templatesOf } from '../../../../../lib/tools/chaos/experiment/spelling/templates.js'

const models = parseSchemas(readResource('schemas.json'))
const builtIn = kind => ({ kind, models, root: models.get(`io.k8s.api.core.v1.${kind}`) })
const pod = builtIn('Pod')
const node = builtIn('Node')
const status = { type: 'object', properties: { phase: { type: 'string', enum: ['Up', 'Down'] } } }
const spec = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true, properties: {} }
const widget = { kind: 'Widget', models, root: { type: 'object', properties: { spec, status } } }
const unknown = { kind: 'Flunder', models, root: undefined }

const check = (kind, path, value) => checkPath(kind, parseJsonPath(`.${path}`).steps, value)

t.test('a path or a value that no object can have is rejected, with the right spelling', async t => {
  for (const [kind, path, value, problem] of [
    [
      pod,
      'status.restartCount',
      0,
      /no field status.restartCount: it has status.containerStatuses\[\*\].restartCount$/
    ],
    [pod, 'phase', 'Running', /it has status.phase$/],
    [pod, 'spec.nodename', 'a', /the nearest is nodeName$/],
    [pod, 'status.phase', 'running', /never running: write "Running"$/],
    [pod, 'status.phase', 'Ready', /one of Failed, Pending, Running, Succeeded, Unknown$/],
    [pod, 'status.containerStatuses.ready', true, /is a list: write status.containerStatuses\[\*\].ready$/],
    [pod, 'status.containerStatuses[*].ready', 'yes', /is true or false$/],
    [pod, 'status.containerStatuses[0].restartCount', 'none', /is a number$/],
    [pod, 'status.containerStatuses[0].state', 'running', /is a map/],
    [pod, 'status.conditions.0.status', 'True', /write status.conditions\[0\]$/],
    [node, 'spec.unschedulable', 'false', /remove the quotes$/],
    [pod, 'status.phase.name', null, /has no fields$/],
    [pod, 'status[0]', null, /is not a list$/],
    [pod, 'status.conditions[?(@.typ=="Ready")].status', 'True', /the nearest is type$/],
    [pod, 'status.conditions[?(@.type=="Ready")].status', false, /write "False"$/],
    [node, 'spec.taints[?(@.effect=="NoExec")].key', null, /one of NoExecute/],
    [widget, 'status.phase', 'down', /write "Down"$/],
    [componentSchema, 'lead', true, /the nearest is leads$/],
    [componentSchema, 'state', 'dead', /one of running, paused, down, not started$/]
  ])
    t.match(check(kind, path, value).problems.join('\n'), problem, `${path}: ${value}`)
})

t.test('the words that a schema leaves open need an object that has them', async t => {
  for (const [kind, path, value, words] of [
    [pod, 'status.phase', 'Running', []],
    [pod, 'metadata.deletionTimestamp', null, []],
    [pod, 'spec.nodeName', false, []],
    [pod, 'status.containerStatuses[0].restartCount', 3, []],
    [pod, 'status.containerStatuses[1].restartCount', 0, ['1']],
    [pod, 'status.containerStatuses[?(@.name=="app")].ready', true, ['app']],
    [pod, 'metadata.labels.app', 'web', ['app', 'web']],
    [pod, '..restartCount', 0, ['restartCount']],
    [widget, 'spec.size', 3, ['size']],
    [unknown, 'status.phase', 'Up', ['status', 'phase', 'Up']]
  ]) {
    const { problems, openWords } = check(kind, path, value)
    t.strictSame([problems, openWords.map(({ word }) => word)], [[], words], `${path}: ${value}`)
  }
})

t.test('a bound that holds for every number of objects is rejected', async t => {
  const read = expect => readExperiment('x.yaml', JSON.stringify({ steps: [{ expect }] }), () => '')
  t.throws(() => read({ get: 'pods', atLeast: 0 }), /atLeast: holds whatever happens/)
  t.throws(() => read({ get: 'pod/web', condition: 'Ready', atMost: 1 }), /atMost: holds whatever happens/)
  t.doesNotThrow(() => read({ get: 'pods', atLeast: 0, atMost: 1 }))
  t.doesNotThrow(() => read({ get: 'pod/web', count: 0 }))
})

t.test('templates stand for the objects that they would become', async t => {
  const template = { metadata: { labels: { app: 'db' } } }
  const metadata = { name: 'db', namespace: 'shop' }
  const summarize = object =>
    templatesOf(object).map(({ kind, metadata }) => `${kind} ${metadata.namespace}/${metadata.name}`)
  t.strictSame(summarize({ kind: 'CronJob', metadata, spec: { jobTemplate: { spec: { template } } } }), [
    'Job shop/undefined',
    'Pod shop/undefined'
  ])
  t.strictSame(summarize({ kind: 'StatefulSet', metadata, spec: { replicas: 2, template } }).slice(1), [
    'Pod shop/db-0',
    'Pod shop/db-1'
  ])
})

t.test('a component of kabuki writes each known word', async t => {
  const files = globSync('{lib/kubernetes,lib/containers,actors}/**/*.ts')
  const source = files.map(file => readFileSync(file, 'utf8')).join('\n')
  const kinds = ['Pod', 'Node', 'Job', 'Deployment', 'Namespace', 'HorizontalPodAutoscaler', 'PersistentVolumeClaim']
  const words = [
    ...knownWordsOf('Event', 'reason'),
    ...knownWordsOf('Node', 'spec.taints.key'),
    ...kinds.flatMap(kind => knownWordsOf(kind, 'status.conditions.type'))
  ]
  // The code puts these together from the name of a resource, a hook or a condition.
  const isComposed = word => /^(OutOf|NodeHas|NodeReady|FailedGet\w+Metric|Failed\w+Hook)/.test(word)
  t.strictSame(
    words.filter(word => !isComposed(word) && !source.includes(word)),
    []
  )
})
