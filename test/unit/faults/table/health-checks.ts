// Provides health checks, each a user request that depends on one component. A check returns whether it finished in
// time, and cleans up after itself.

import { Resolver } from 'node:dns/promises'
import { type ClusterUnderTest, eventually } from './cluster-under-test.js'

export const podsPath = '/api/v1/namespaces/default/pods'
const podSpec = { containers: [{ name: 'c', image: 'nginx' }] }

let count = 0
export const nextName = (): string => `work-${++count}`

async function createAndAwait(
  cluster: ClusterUnderTest,
  path: string,
  object: object,
  isExpected: (status: any) => unknown
): Promise<boolean> {
  const name = nextName()
  if ((await cluster.request('POST', path, { metadata: { name }, ...object })).code !== 201) return false
  const done = await eventually(cluster, async () =>
    isExpected((await cluster.request('GET', `${path}/${name}`)).body?.status ?? {})
  )
  await cluster.request('DELETE', `${path}/${name}?gracePeriodSeconds=0&propagationPolicy=Background`)
  return done
}

export const canWrite = (cluster: ClusterUnderTest): Promise<boolean> =>
  createAndAwait(cluster, '/api/v1/namespaces/default/configmaps', {}, () => true)

export const canRunPodOn = (cluster: ClusterUnderTest, nodeName: string): Promise<boolean> =>
  createAndAwait(cluster, podsPath, { spec: { ...podSpec, nodeName } }, ({ phase }) => phase === 'Running')

const template = { metadata: { labels: { app: 'work' } }, spec: podSpec }
const workload = { spec: { replicas: 0, selector: { matchLabels: { app: 'work' } }, template } }
const isObserved = ({ observedGeneration }: any): boolean => observedGeneration === 1

async function canResolve(cluster: ClusterUnderTest): Promise<boolean> {
  const address = (await cluster.request('GET', '/api/v1/namespaces/kube-system/services/kube-dns')).body.spec
    ?.clusterIP
  if (address === undefined) return false
  const resolver = new Resolver({ timeout: cluster.timeoutMs, tries: 1 })
  resolver.setServers([address, `${address}:50053`])
  return resolver.resolve4('kubernetes.default.svc.cluster.local').then(Boolean, () => false)
}

const components: Readonly<Record<string, (cluster: ClusterUnderTest) => Promise<boolean>>> = {
  dns: canResolve,
  scheduler: cluster =>
    createAndAwait(
      cluster,
      podsPath,
      { spec: { ...podSpec, nodeSelector: { no: 'where' } } },
      ({ conditions }) => conditions
    ),
  'deployment-controller': cluster =>
    createAndAwait(cluster, '/apis/apps/v1/namespaces/default/deployments', workload, isObserved),
  'statefulset-controller': cluster =>
    createAndAwait(cluster, '/apis/apps/v1/namespaces/default/statefulsets', workload, isObserved),
  'daemonset-controller': cluster => {
    const spec = {
      selector: workload.spec.selector,
      template: { ...template, spec: { ...podSpec, nodeSelector: { no: 'where' } } }
    }
    return createAndAwait(cluster, '/apis/apps/v1/namespaces/default/daemonsets', { spec }, isObserved)
  },
  'replication-controller': cluster =>
    createAndAwait(
      cluster,
      '/api/v1/namespaces/default/replicationcontrollers',
      { spec: { replicas: 0, template } },
      isObserved
    )
}

/** Whether the node, component or store machine is doing its work. */
export function isWorking(cluster: ClusterUnderTest, victim: string): Promise<boolean> {
  if (victim.startsWith('worker-')) return canRunPodOn(cluster, victim)
  return components[victim]?.(cluster) ?? canWrite(cluster)
}
