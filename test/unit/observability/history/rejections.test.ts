// Tests that a rejected request leads to the change that made the API server reject it.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { ExplainedCluster } from './explained-cluster.js'

const admission = '/apis/admissionregistration.k8s.io/v1'
const metadata = { name: 'rule' }
const labels = { app: 'web' }
const container = { name: 'web', image: 'nginx', resources: { limits: { cpu: '2' } } }
const template = { metadata: { labels }, spec: { containers: [container] } }

function createWorkload(cluster, resource: string): void {
  cluster.wait(1)
  const spec = { selector: { matchLabels: labels }, template }
  cluster.request('POST', `/apis/apps/v1/namespaces/default/${resource}`, { metadata: { name: 'web' }, spec })
  cluster.wait(30)
}

const waitOf = cluster => cluster.why('rs/web').waiting[0]
const causesOf = cluster => waitOf(cluster).steps.map(({ text }) => text)

t.test('a quota is blamed for its spec, and not for an annotation', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.request('POST', `${inDefault}/resourcequotas`, { metadata, spec: { hard: { pods: '0' } } })
  cluster.request('PATCH', `${inDefault}/resourcequotas/rule`, { metadata: { annotations: { a: 'b' } } })
  createWorkload(cluster, 'replicasets')
  t.strictSame(causesOf(cluster), ['You created ResourceQuota rule.'])
})

t.test('a wait says that the LimitRange behind it has been deleted', async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  cluster.request('POST', `${inDefault}/limitranges`, {
    metadata,
    spec: { limits: [{ type: 'Container', max: { cpu: '1' } }] }
  })
  createWorkload(cluster, 'replicasets')
  t.strictSame(causesOf(cluster), ['You created LimitRange rule.'])
  cluster.request('DELETE', `${inDefault}/limitranges/rule`)
  t.match(waitOf(cluster).text, 'LimitRange rule has been deleted since')
})

t.test("a denial leads to the last change of the policy's parameters", async t => {
  const cluster = new ExplainedCluster({ nodes: 1, stores: 1 })
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }]
  const validations = [{ expression: 'object.spec.containers[0].image == params.data.image' }]
  const paramKind = { apiVersion: 'v1', kind: 'ConfigMap' }
  const paramRef = { ...metadata, parameterNotFoundAction: 'Deny' }
  cluster.request('POST', `${inDefault}/configmaps`, { metadata, data: { image: 'nginx' } })
  cluster.request('POST', `${admission}/validatingadmissionpolicies`, {
    metadata,
    spec: { paramKind, matchConstraints: { resourceRules }, validations }
  })
  cluster.request('POST', `${admission}/validatingadmissionpolicybindings`, {
    metadata,
    spec: { policyName: 'rule', paramRef, validationActions: ['Deny'] }
  })
  cluster.request('PATCH', `${inDefault}/configmaps/rule`, { data: { image: 'redis' } })
  createWorkload(cluster, 'replicasets')
  t.ok(causesOf(cluster).includes('You changed ConfigMap rule.'))
})
