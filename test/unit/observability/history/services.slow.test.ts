// Tests what `kabuki why` says about a Service without ready endpoints.

import t from 'tap'
import { inDefault } from '../../../simulation/simulated-cluster.js'
import { apps, WorkloadCluster } from './workload-cluster.js'

const service = `${inDefault}/services/web`
const noEndpoint = 'endpointslice-controller finds no ready endpoint for the Service: its selector'
const lost = 'endpointslice-controller left the Service without a ready endpoint, because pod web-*-*'
const regained = 'endpointslice-controller gave the Service a ready endpoint again, because pod web-*-*'

function exposed(replicas = 2) {
  const cluster = new WorkloadCluster()
  cluster.create('deployments', 'web', { replicas })
  const spec = { selector: { app: 'web' }, ports: [{ name: 'a', port: 80 }] }
  cluster.request('POST', `${inDefault}/services`, { metadata: { name: 'web' }, spec })
  cluster.wait(3)
  return cluster
}

t.test('a Service names the change of its spec that took its endpoints away, and the one that undid it', async t => {
  const cluster = exposed()
  t.strictSame(cluster.steps('service/web'), ['You created the Service.'])
  t.strictSame(cluster.waits('service/web'), [])
  cluster.patch(service, { spec: { selector: { app: 'wbe' } } })
  const loss = [
    'You changed the selector of the Service from app=web to app=wbe.',
    `${lost} no longer matched its selector app=wbe.`
  ]
  t.strictSame(cluster.steps('service/web'), loss)
  t.strictSame(cluster.waits('service/web'), [`${noEndpoint} app=wbe matches no pod in its namespace.`])
  cluster.patch(service, { spec: { selector: { app: 'web' } } })
  t.strictSame(cluster.steps('service/web'), [
    ...loss,
    'You changed the selector of the Service from app=wbe to app=web.',
    `${regained} matched its selector app=web.`
  ])
  t.strictSame(cluster.waits('service/web'), [])
  const named = { name: 'a', port: 80, targetPort: 'http' }
  cluster.patch(service, { spec: { ports: [named] } })
  t.strictSame(cluster.steps('service/web'), [
    'You changed spec.ports[a].targetPort of the Service.',
    `${lost} had no TCP port named http.`
  ])
  t.strictSame(cluster.waits('service/web'), [
    `${noEndpoint} app=web matches 2 pods, which have no TCP port named http.`
  ])
  cluster.patch(service, { spec: { ports: [named, { name: 'b', port: 81 }] } })
  t.strictSame(cluster.waits('service/web'), [
    'endpointslice-controller finds no ready endpoint for port 80 of the Service: none of its ready pods has a TCP port named http.'
  ])
  cluster.patch(service, { spec: { selector: null } })
  t.strictSame(cluster.waits('service/web'), [
    'endpointslice-controller does not manage the endpoints of the Service, because it has no selector.'
  ])
})

t.test('a Service names the failure of each pod, but not the rollout that came before', async t => {
  const cluster = exposed()
  cluster.patch(`${apps}/deployments/web`, { spec: { template: { metadata: { annotations: { a: 'b' } } } } }, 10)
  for (const pod of cluster.pods('web')) {
    cluster.inject('crash', `pod/${pod}`)
    cluster.wait(3)
  }
  const { faults, text, waiting } = cluster.why('service/web')
  t.strictSame(faults, ['crash-1', 'crash-2'], text)
  t.notMatch(text, 'Deployment')
  t.equal(cluster.steps('service/web').at(-1), `${lost} was not ready.`)
  t.equal(waiting[0]?.text, `${noEndpoint} app=web matches 2 pods, which are not ready.`)
  t.match(waiting[1]?.object, /^Pod\//)
})

t.test('a Service names the deletion or the labels of its last pod, also under a new controller', async t => {
  const cluster = exposed(1)
  cluster.inject('kill', 'control-0/controller-manager')
  cluster.wait(25)
  cluster.patch(`${apps}/deployments/web`, { spec: { replicas: 0 } })
  t.equal(cluster.steps('service/web')[1], 'You scaled Deployment web from 1 to 0.')
  t.match(cluster.steps('service/web').at(-1), lost)
  cluster.patch(`${apps}/deployments/web`, { spec: { replicas: 1 } })
  t.equal(cluster.steps('service/web').at(-1), `${regained} was ready.`)
  cluster.patch(`${inDefault}/pods/${cluster.pods('web')[0]}`, { metadata: { labels: { app: 'other' } } })
  t.ok(cluster.steps('service/web').includes('You changed the labels of pod web-*-*.'))
})
