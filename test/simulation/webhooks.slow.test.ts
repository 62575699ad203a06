// Tests that a dead admission webhook stops the built-in components, and that the cluster's problems then name it.

import t from 'tap'
import {
  addDeadWebhook,
  Cluster,
  conditionOf,
  followApiServerProblems,
  inDefault,
  removeDeadWebhook
} from './simulated-cluster.js'

const small = { nodes: 2, stores: 1 }

for (const kind of ['validating', 'mutating'])
  t.test(
    `a dead ${kind} webhook on Leases stops the leaders and the nodes' heartbeats until it is deleted`,
    async t => {
      const cluster = new Cluster(small)
      const problems = followApiServerProblems(cluster)
      const renewals = () => cluster.get('/apis/coordination.k8s.io/v1/leases').items.map(({ spec }) => spec.renewTime)
      addDeadWebhook(cluster, ['leases'], kind)
      cluster.wait(1)
      const before = renewals()
      cluster.wait(30)
      cluster.createPod('web')
      cluster.wait(5)
      t.strictSame(renewals(), before)
      t.equal(cluster.get(`${inDefault}/pods/web`).spec.nodeName, undefined, 'no scheduler leads')
      t.equal(problems().length, 1)
      t.match(problems()[0].text, /^webhook dead\.example\.com rejects the components' writes to leases/)
      t.match(problems()[0].text, `\`kubectl delete ${kind}webhookconfiguration dead\``)
      t.match(problems()[0].detail, 'failed calling webhook')

      removeDeadWebhook(cluster, kind)
      cluster.wait(1)
      t.strictSame(problems(), [])
      cluster.until('the pod is ready', () => conditionOf(cluster.get(`${inDefault}/pods/web`), 'Ready') === 'True', 30)
    }
  )

t.test("a webhook's effect on components is reported before its effect on users, and only while it lasts", async t => {
  const cluster = new Cluster(small)
  const problems = followApiServerProblems(cluster)
  addDeadWebhook(cluster, ['secrets', 'pods/binding'])
  t.notOk(cluster.try('POST', `${inDefault}/secrets`, { metadata: { name: 'a' } }).ok)
  t.match(problems(), [{ text: 'writes to secrets' }])
  cluster.createPod('web')
  cluster.wait(1)
  t.match(problems(), [{ text: 'writes to pods/binding' }])
  cluster.request('DELETE', `${inDefault}/pods/web`)
  cluster.wait(65)
  t.strictSame(problems(), [])
})

/** Adds a policy that denies the matching requests of kubelets. Returns a function that removes it. */
function denyKubelets(cluster: Cluster, operation: string, resource: string): () => void {
  const admission = '/apis/admissionregistration.k8s.io/v1'
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: [operation], resources: [resource] }]
  const validations = [{ expression: '!("system:nodes" in request.userInfo.groups)', reason: 'Forbidden' }]
  const metadata = { name: 'deny' }
  cluster.request('POST', `${admission}/validatingadmissionpolicies`, {
    metadata,
    spec: { matchConstraints: { resourceRules }, validations }
  })
  cluster.request('POST', `${admission}/validatingadmissionpolicybindings`, {
    metadata,
    spec: { policyName: 'deny', validationActions: ['Deny'] }
  })
  return () => cluster.request('DELETE', `${admission}/validatingadmissionpolicybindings/deny`)
}

t.test('a kubelet repeats a pod status that admission has denied', async t => {
  const cluster = new Cluster(small)
  const phase = () => cluster.get(`${inDefault}/pods/web`).status.phase
  const allow = denyKubelets(cluster, 'UPDATE', 'pods/status')
  cluster.createPod('web')
  cluster.wait(15)
  t.equal(phase(), 'Pending')
  allow()
  cluster.until('the pod runs', () => phase() === 'Running', 11)
})

t.test('a kubelet repeats the removal of a pod that admission has denied', async t => {
  const cluster = new Cluster(small)
  const exists = () => cluster.try('GET', `${inDefault}/pods/web`).ok
  cluster.runPod('web')
  const allow = denyKubelets(cluster, 'DELETE', 'pods')
  cluster.request('DELETE', `${inDefault}/pods/web`)
  cluster.wait(15)
  t.ok(exists())
  allow()
  cluster.until('the pod is gone', () => !exists(), 11)
})
