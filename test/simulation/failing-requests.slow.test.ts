// Tests that the cluster's problems report an API server that is failing many requests, and only while it does.

import t from 'tap'
import { addDeadWebhook, Cluster, followApiServerProblems, inDefault, podOf } from './simulated-cluster.js'

const small = { nodes: 1, stores: 1 }
const configMaps = `${inDefault}/configmaps`

function createConfigMaps(cluster: Cluster, count: number): number[] {
  return Array.from(
    { length: count },
    () => cluster.send('POST', configMaps, { metadata: { generateName: 'a-' } }).status
  )
}

t.test('requests that flow control rejects are a problem that names the priority level and the client', async t => {
  const cluster = new Cluster(small)
  const problems = followApiServerProblems(cluster)
  const flowControl = '/apis/flowcontrol.apiserver.k8s.io/v1'
  const limited = { nominalConcurrencyShares: 1, borrowingLimitPercent: 0, limitResponse: { type: 'Reject' } }
  cluster.request('POST', `${flowControl}/prioritylevelconfigurations`, {
    metadata: { name: 'tiny' },
    spec: { type: 'Limited', limited }
  })
  const subjects = [{ kind: 'Group', group: { name: 'system:authenticated' } }]
  const resourceRules = [{ verbs: ['create'], apiGroups: [''], resources: ['pods'], namespaces: ['default'] }]
  const spec = {
    matchingPrecedence: 2,
    priorityLevelConfiguration: { name: 'tiny' },
    rules: [{ subjects, resourceRules }]
  }
  cluster.request('POST', `${flowControl}/flowschemas`, { metadata: { name: 'all' }, spec })
  cluster.wait(1)

  // Administrators are exempt from flow control, so the ReplicaSet controller has to send the requests.
  const template = { ...podOf('web'), metadata: { labels: { app: 'web' } } }
  const replicaSet = {
    metadata: { name: 'web' },
    spec: { replicas: 60, selector: { matchLabels: { app: 'web' } }, template }
  }
  cluster.request('POST', '/apis/apps/v1/namespaces/default/replicasets', replicaSet)
  cluster.until('there is a problem', () => problems().length > 0, 10)
  t.match(problems(), [
    { level: 'bad', text: /^flow control rejects requests of priority level tiny with 429: .*nominalConcurrencyShares/ }
  ])
  t.match(problems()[0].detail, /^\d+ requests were rejected. The latest came from \S+replicaset-controller\.$/)
  cluster.request('DELETE', `${flowControl}/flowschemas/all`)
  cluster.wait(10)
  t.strictSame(problems(), [])
})

t.test('many server errors are a problem, but a few are not', async t => {
  const cluster = new Cluster(small)
  const problems = followApiServerProblems(cluster)
  const { id } = cluster.inject('api', [], { user: 'system:root', verb: 'create', resource: 'configmaps', fail: 503 })
  t.strictSame(createConfigMaps(cluster, 2), [503, 503])
  cluster.wait(2)
  t.strictSame(problems(), [])
  createConfigMaps(cluster, 18)
  cluster.wait(2)
  t.match(problems(), [
    { text: `the API fails requests with 503: heal the fault ${id}`, detail: '20 requests failed.' }
  ])
  t.match(problems()[0].detail, 'create configmaps: the server is currently unable to handle the request')
  cluster.wait(10)
  t.strictSame(problems(), [])
})

t.test("a client's own mistakes are not a problem", async t => {
  const cluster = new Cluster(small)
  const problems = followApiServerProblems(cluster)
  for (let count = 0; count < 20; count++) cluster.send('GET', `${configMaps}/missing`)
  cluster.wait(2)
  t.strictSame(problems(), [])
})

t.test("a dead webhook that rejects only a user's writes is one problem", async t => {
  const cluster = new Cluster(small)
  const problems = followApiServerProblems(cluster)
  addDeadWebhook(cluster, ['configmaps'])
  createConfigMaps(cluster, 20)
  cluster.wait(2)
  t.strictSame(
    problems().map(({ text }) => text),
    [
      'webhook dead.example.com cannot be called, so writes to configmaps fail: ' +
        'repair it, or run `kubectl delete validatingwebhookconfiguration dead`'
    ]
  )
  cluster.wait(65)
  t.strictSame(problems(), [])
})

t.test('a rule on a controller manager hits a controller that starts later', async t => {
  const cluster = new Cluster({ nodes: 1, stores: 1 })
  const countPods = () => cluster.get(`${inDefault}/pods`).items.length
  const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'nginx' }] } }
  cluster.inject('api', 'controller-manager', { verb: 'create', resource: 'pods', fail: 500, forMs: 10_000 })
  cluster.request('POST', '/apis/batch/v1/namespaces/default/jobs', { metadata: { name: 'late' }, spec: { template } })
  cluster.wait(5)
  t.equal(countPods(), 0)
  cluster.until('the rule has ended, and the Job has its pod', () => countPods() === 1)
})
