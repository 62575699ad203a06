// Scenarios for the responses, errors and watch events of each API verb.

import type { Scenario } from '../scenario-context.js'
import { container, eviction, pod, workload } from './sample-objects.js'

const named = (name: string, more: object = {}, metadata: object = {}) => ({ metadata: { name, ...metadata }, ...more })
const withFinalizer = { finalizers: ['example.com/hold'] }
const configMap = { apiVersion: 'v1', kind: 'ConfigMap' }
const meta = (as: string) => ({ accept: `application/json;as=${as};g=meta.k8s.io;v=v1` })
const asJane = { 'impersonate-user': 'jane' }

export const verbScenarios: readonly Scenario[] = [
  {
    name: 'writes',
    async play(s) {
      const compareEvents = await s.watch('configmaps')
      await s.post('configmaps', named('a', { data: { k: 'v' } }))
      await s.post('configmaps', named('a'))
      await s.post('configmaps', { metadata: { generateName: 'generated-' } })
      await s.post('configmaps', named('b', {}, { namespace: 'other' }))
      await s.post('configmaps', named('b', {}, { resourceVersion: '5' }))
      await s.post('/api/v1/namespaces/none/configmaps', named('b'))
      await s.put('configmaps/a', named('a', { data: { k: 'w' } }))
      await s.put('configmaps/a', named('a', { data: { k: 'w' } }))
      await s.put('configmaps/a', named('a', {}, { resourceVersion: '1' }))
      await s.put('configmaps/a', named('a', {}, { uid: 'other' }))
      await s.put('configmaps/a', named('b'))
      await s.put('configmaps/none', named('none'))
      await s.patch('configmaps/a', { data: { k: null, l: 'x' } })
      await s.patch('configmaps/a', [{ op: 'test', path: '/data/l', value: 'y' }], 'json-patch+json')
      await s.patch('configmaps/a', [{ op: 'add', path: '/immutable', value: true }], 'json-patch+json')
      await s.patch('configmaps/a', { data: { l: 'z' } }, 'strategic-merge-patch+json')
      await s.patch('configmaps/a', {}, 'json')
      await s.patch('configmaps/none', {})
      await s.delete('configmaps/a')
      await compareEvents()
    }
  },
  {
    name: 'bodies',
    async play(s) {
      const malformed = '{"metadata":{"name":"a","name":"a"},"date":{"k":"v","k":"w"}}'
      for (const mode of ['Ignore', 'Warn', 'Strict', 'Other'])
        await s.post(`configmaps?dryRun=All&fieldValidation=${mode}`, malformed)
      for (const body of ['', '{', '[]', 'null', '{"kind":"Secret","apiVersion":"v1"}', '{"data":1}'])
        await s.post('configmaps', body)
      await s.post('configmaps?dryRun=Some', named('a'))
      await s.post('configmaps', 'metadata: {name: yaml}\ndata: {a: "1"}', { 'content-type': 'application/yaml' })
      await s.post('configmaps', 'a', { 'content-type': 'text/plain' })
      await s.get('configmaps/yaml', { accept: 'text/html' })
      await s.post('configmaps/yaml', named('yaml'))
      await s.put('configmaps', named('yaml'))
      await s.get('configmaps/yaml/status')
    }
  },
  {
    name: 'reads',
    async play(s) {
      for (const name of ['a', 'b', 'c']) await s.post('configmaps', named(name, {}, { labels: { name } }))
      const queries = [
        ...[
          'limit=2',
          'limit=2&resourceVersion=0',
          'limit=x',
          'labelSelector=name in (a,c)',
          'labelSelector=a b',
          'continue=x'
        ],
        ...[
          'fieldSelector=metadata.name!=a',
          'fieldSelector=data=a',
          'resourceVersion=x',
          'resourceVersionMatch=Exact'
        ],
        ...[
          'sendInitialEvents=true',
          'watch=1&resourceVersion=x',
          'watch=1&sendInitialEvents=true',
          'watch=1&continue=x&timeoutSeconds=1',
          'labelSelector=none'
        ]
      ]
      for (const query of queries) await s.get(`configmaps?${query.replaceAll(' ', '%20')}`)
      await s.get('configmaps/none')
      await s.get('configmaps/a?resourceVersion=x')
      await s.get('configmaps/a', meta('PartialObjectMetadata'))
      await s.get('configmaps', meta('PartialObjectMetadataList'))
      await s.get('configmaps', meta('PartialObjectMetadata'))
      const columns = ({ columnDefinitions, rows }: any) => [
        columnDefinitions.map(({ description: _, ...column }: any) => column),
        rows.length
      ]
      for (const plural of ['configmaps', 'pods', 'deployments', 'services', 'nodes', 'jobs'])
        await s.view(plural, columns, meta('Table'))
    }
  },
  {
    name: 'watches',
    async play(s) {
      await s.post('configmaps', named('a', {}, { labels: { in: 'yes' } }))
      await s.until('configmaps?resourceVersion=0', ({ items }) => items.length === 1)
      const watches = [
        await s.watch('configmaps?labelSelector=in'),
        await s.watch('configmaps?fieldSelector=metadata.name%3Db'),
        await s.watch('configmaps?sendInitialEvents=true&resourceVersionMatch=NotOlderThan')
      ]
      await s.post('configmaps', named('b', {}, withFinalizer))
      await s.patch('configmaps/b', { metadata: { labels: { in: 'yes' } } })
      await s.patch('configmaps/a', { metadata: { labels: null } })
      await s.delete('configmaps/b')
      await s.patch('configmaps/b', { metadata: { finalizers: ['example.com/hold', 'example.com/more'] } })
      await s.patch('configmaps/b', { metadata: { finalizers: null } })
      await Promise.all(watches.map(compareEvents => compareEvents()))
    }
  },
  {
    name: 'deletions',
    async play(s) {
      for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) await s.post('configmaps', named(name))
      await s.delete('configmaps/a', { preconditions: { uid: 'other' } })
      await s.delete('configmaps/a', { preconditions: { resourceVersion: '1' } })
      await s.delete('configmaps/a', { propagationPolicy: 'Other' })
      await s.delete('configmaps/a', '{')
      await s.delete('configmaps/a?dryRun=All')
      await s.delete('configmaps/a', { propagationPolicy: 'Foreground' })
      await s.delete('configmaps/a', { propagationPolicy: 'Background' })
      await s.delete('configmaps/b', { orphanDependents: true })
      await s.delete('configmaps/none')
      await s.delete('configmaps?limit=2')
      await s.delete('configmaps?limit=1&resourceVersion=0')
      await s.get('configmaps')
      await s.delete('namespaces/default')
      await s.delete(`namespaces/${s.namespace}`)
      await s.delete(`namespaces/${s.namespace}`)
      await s.post('configmaps', named('late'))
      await s.put(`namespaces/${s.namespace}/finalize`, async read => ({
        ...(await read(`namespaces/${s.namespace}`)),
        spec: {}
      }))
      await s.get(`namespaces/${s.namespace}`)
    }
  },
  {
    name: 'pod-deletions',
    async play(s) {
      const compareEvents = await s.watch('pods')
      for (const name of ['unbound', 'evicted', 'collected']) await s.post('pods', pod(name))
      await s.post('pods', pod('bound', { nodeName: 'a' }))
      await s.post('pods', pod('held', {}, withFinalizer))
      await s.delete('pods/unbound?dryRun=All')
      await s.delete('pods/unbound')
      await s.post('pods/evicted/eviction', eviction('evicted'))
      await s.post('pods/none/eviction', eviction('none'))
      for (const gracePeriodSeconds of [20, 30, 10, 0]) await s.delete('pods/bound', { gracePeriodSeconds })
      await s.delete('pods')
      await s.patch('pods/held', { metadata: { finalizers: null } })
      await compareEvents()
    }
  },
  {
    name: 'pod-parts',
    async play(s) {
      const sized = (cpu: string) => ({ containers: [container('v1', { resources: { requests: { cpu } } })] })
      const strategic = 'strategic-merge-patch+json'
      await s.post('pods', pod('a', sized('1')))
      await s.get('pods/a/log')
      await s.get('pods/a/log?container=none')
      for (const _ of [1, 2])
        await s.post('pods/a/binding', { metadata: { name: 'a', annotations: { a: 'b' } }, target: { name: 'n' } })
      await s.patch('pods/a', { spec: { containers: [container('v2')] } }, strategic)
      await s.patch('pods/a', { spec: { activeDeadlineSeconds: 0 } })
      const containerStatuses = [{ name: 'c', state: { running: {} }, resources: {} }]
      await s.patch('pods/a/status', {
        status: { phase: 'Running', podIP: '192.0.2.1', conditions: [{ type: 'Ready' }], containerStatuses }
      })
      await s.patch(
        'pods/a/resize',
        { spec: { containers: [{ name: 'c', resources: { requests: { cpu: '2' } } }] } },
        strategic
      )
      await s.patch('pods/a/ephemeralcontainers', { spec: { ephemeralContainers: [{ name: 'debug', image: 'v1' }] } })
      await s.patch('pods/a/ephemeralcontainers', { spec: { ephemeralContainers: null } })
      await s.post('pods/a/eviction', eviction('a'))
      await s.get('pods/a')
    }
  },
  {
    name: 'scale',
    async play(s) {
      for (const plural of ['deployments', 'replicasets', 'statefulsets']) {
        await s.post(plural, workload())
        await s.get(`${plural}/web/scale`)
        await s.put(
          `${plural}/web/scale`,
          named('web', { apiVersion: 'autoscaling/v1', kind: 'Scale', spec: { replicas: 0 } })
        )
        await s.patch(`${plural}/web/scale`, { spec: { replicas: -1 } })
        await s.patch(`${plural}/web/status`, { spec: { replicas: 9 }, status: { replicas: 1, readyReplicas: 2 } })
        await s.patch(`${plural}/web/status`, { spec: { replicas: 9 }, status: { replicas: 1 } })
        await s.patch(`${plural}/web`, { spec: { selector: { matchLabels: { app: null } } } })
        await s.delete(`${plural}/web`)
      }
    }
  },
  {
    name: 'apply',
    async play(s) {
      const applied = (data: object) => ({ ...configMap, ...named('a', { data }) })
      await s.apply('configmaps/a', 'one', applied({ a: '1', b: '1' }))
      await s.apply('configmaps/a', 'two', applied({ a: '1', b: '2' }))
      await s.apply('configmaps/a', 'two', applied({ a: '1', b: '2' }), true)
      await s.apply('configmaps/a', 'one', applied({}))
      await s.apply('configmaps/a', '', applied({}))
      await s.apply('configmaps/a', 'one', { ...applied({}), unknown: 1 })
      await s.patch('configmaps/a', { metadata: { managedFields: [{}] } })
      await s.apply('configmaps/a', 'one', applied({ b: '3' }))
      await s.apply('deployments/web', 'one', { apiVersion: 'apps/v1', kind: 'Deployment', ...workload() })
      await s.apply(
        'deployments/web/scale',
        'two',
        named('web', { apiVersion: 'autoscaling/v1', kind: 'Scale', spec: { replicas: 3 } })
      )
      await s.apply(
        'deployments/web/status',
        'two',
        named('web', { apiVersion: 'apps/v1', kind: 'Deployment', status: { replicas: 1 } })
      )
    }
  },
  {
    name: 'access',
    async play(s) {
      const reviews = '/apis/authorization.k8s.io/v1'
      const rules = [{ apiGroups: [''], resources: ['configmaps'], verbs: ['get', 'list'] }]
      const binding = (role: string) =>
        named(role, { roleRef: { kind: 'Role', name: role }, subjects: [{ kind: 'User', name: 'jane' }] })
      await s.get('configmaps', asJane)
      await s.get('/metrics', asJane)
      await s.post('roles', named('reader', { rules }))
      await s.post('roles', named('empty'))
      await s.post('rolebindings', binding('reader'))
      await s.patch('rolebindings/reader', { roleRef: { name: 'empty' } })
      for (const more of [
        {},
        { verb: 'delete' },
        { labelSelector: { rawSelector: 'a=b' } },
        { fieldSelector: { requirements: [{}] } }
      ]) {
        const resourceAttributes = { namespace: s.namespace, verb: 'list', resource: 'configmaps', ...more }
        await s.post(`${reviews}/subjectaccessreviews`, { spec: { user: 'jane', resourceAttributes } })
      }
      await s.post(`${reviews}/subjectaccessreviews`, { spec: {} })
      await s.post(
        `${reviews}/selfsubjectaccessreviews`,
        { spec: { nonResourceAttributes: { path: '/healthz', verb: 'get' } } },
        asJane
      )
      await s.post('/apis/authentication.k8s.io/v1/selfsubjectreviews', {}, { ...asJane, 'impersonate-group': 'a, b' })
      await s.post('/apis/authentication.k8s.io/v1/tokenreviews', { spec: { token: 'none' } })
      await s.post('serviceaccounts/default/token', { spec: { audiences: ['a'] } })
      await s.post('serviceaccounts/default/token', { spec: { expirationSeconds: 1 } })
      await s.post('serviceaccounts/default/token', {
        spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: 'none' } }
      })
    }
  }
]
