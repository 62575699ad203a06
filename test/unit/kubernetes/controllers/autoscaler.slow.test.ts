// Tests HorizontalPodAutoscalers in a cluster whose controllers are killed at random.

import t from 'tap'
import { resources } from '../../../../lib/kubernetes/client/index.js'
import type { Deployment, HorizontalPodAutoscaler, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { encodeJson } from '../client/fake-api.js'
import { ControllerTestCluster } from './fixture-cluster.js'
import { killRandomThreads } from './thread-killer.js'

const name = 'web'
const targetMiB = 100 // The target memory usage of each pod.

/**
 * Fakes the endpoints that an autoscaler calls, which are the Deployment's scale subresource and the metrics APIs.
 * `load` returns the total usage, which is divided evenly among the pods.
 */
function serveScale(cluster: ControllerTestCluster, load: () => number): void {
  const { history } = cluster
  const pods = (): Pod[] =>
    cluster.all<Pod>(resources.pods).filter(({ metadata }) => metadata.deletionTimestamp === undefined)
  const respond = (body: object) => ({ status: 200, body: encodeJson(body) })
  history.intercept = ({ method, path, body }) => {
    if (path.startsWith('/apis/metrics.k8s.io/')) {
      const usage = { memory: `${Math.round(load() / Math.max(1, pods().length))}Mi` }
      const items = pods().map(({ metadata }) => ({ metadata, containers: [{ name: 'c', usage }] }))
      return respond({ items })
    }
    if (path.startsWith('/apis/external.metrics.k8s.io/')) return respond({ items: [{ value: String(load()) }] })
    if (!path.endsWith(`/deployments/${name}/scale`)) return undefined
    const key = `apps/deployments/default/${name}`
    const deployment = history.objects.get(key) as unknown as Deployment
    const { spec } = method === 'PUT' ? JSON.parse(new TextDecoder().decode(body)) : deployment
    if (method === 'PUT') {
      const generation = (deployment.metadata.generation ?? 1) + 1
      const next = {
        ...deployment,
        metadata: { ...deployment.metadata, generation },
        spec: { ...deployment.spec, replicas: spec.replicas }
      }
      history.write(key, next as never, deployment as never)
    }
    const status = { replicas: pods().length, selector: `app=${name}` }
    return respond({
      kind: 'Scale',
      apiVersion: 'autoscaling/v1',
      metadata: deployment.metadata,
      spec: { replicas: spec.replicas },
      status
    })
  }
}

t.test(
  'an autoscaler matches the replicas to the load within its bounds while control plane threads are killed',
  async t => {
    for (let seed = 400; seed < 404; seed++) {
      const cluster = new ControllerTestCluster({ seed, managers: 2 })
      const { world, history } = cluster
      let load = 200
      serveScale(cluster, () => load)
      cluster.createDeployment(cluster.deployment(name, { replicas: 2 }))
      const spec = {
        minReplicas: 2,
        maxReplicas: 9,
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
        metrics: [
          {
            type: 'Resource',
            resource: { name: 'memory', target: { type: 'AverageValue', averageValue: `${targetMiB}Mi` } }
          }
        ]
      }
      const metadata = { namespace: 'default', name }
      cluster.call(client =>
        client.create<HorizontalPodAutoscaler>(resources.horizontalPodAutoscalers, { metadata, spec })
      )
      const replicas = (): number => cluster.all<Deployment>(resources.deployments)[0]?.spec.replicas ?? 0
      killRandomThreads(cluster, 20, () => {
        if (world.random() < 0.4) load = 50 + Math.round(world.random() * 1000)
        t.ok(replicas() >= 2 && replicas() <= 9, `seed ${seed}: ${replicas()} replicas are within the bounds`)
      })
      const desired = Math.min(9, Math.max(2, Math.ceil(load / targetMiB)))
      const isWithinTolerance = (): boolean => Math.abs(load / replicas() / targetMiB - 1) <= 0.1
      // Scaling down waits for the five-minute stabilization window.
      world.run(world.nowMs + 400_000)
      t.ok(
        replicas() === desired || isWithinTolerance(),
        `seed ${seed}: ${replicas()} replicas match a load of ${load}`
      )
      const countWrites = (): number =>
        history.events.filter(({ collection }) => /deployments|autoscalers/.test(collection)).length
      const before = countWrites()
      world.run(world.nowMs + 120_000)
      t.equal(countWrites(), before, `seed ${seed}: nothing is written once the replicas are stable`)
    }
  }
)

t.test('in 1.37 an autoscaler scales up from zero only if it scaled the target to zero itself', async t => {
  const cluster = new ControllerTestCluster({ seed: 1, manager: { options: { gates: { kubernetesVersion: '1.37' } } } })
  let load = 0
  serveScale(cluster, () => load)
  cluster.createDeployment(cluster.deployment(name, { replicas: 1 }))
  const metrics = [
    { type: 'External', external: { metric: { name: 'queue' }, target: { type: 'AverageValue', averageValue: '1' } } }
  ]
  const spec = {
    minReplicas: 0,
    maxReplicas: 2,
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
    metrics
  }
  const metadata = { namespace: 'default', name, generation: 1 }
  cluster.call(client => client.create<HorizontalPodAutoscaler>(resources.horizontalPodAutoscalers, { metadata, spec }))
  const status = () => cluster.all<HorizontalPodAutoscaler>(resources.horizontalPodAutoscalers)[0]?.status
  const replicasAt = (reason: string): number | undefined => {
    cluster.until(reason, () => status()?.conditions?.some(condition => condition.reason === reason) === true, 400_000)
    return cluster.all<Deployment>(resources.deployments)[0]?.spec.replicas
  }
  t.equal(replicasAt('ScaledToZero'), 0)
  load = 2
  t.equal(replicasAt('NotScaledToZero'), 2)
  cluster.patchDeployment(name, { replicas: 0 })
  t.equal(replicasAt('ScalingDisabled'), 0)
  t.equal(status()?.observedGeneration, 1)
})
