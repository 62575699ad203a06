// Provides health checks, each a user request that depends on one component. A check returns whether it finished in
// time, and cleans up after itself.

import { Resolver } from 'node:dns/promises'
import { becomes, type Subject } from './subject.js'

export const podsPath = '/api/v1/namespaces/default/pods'
const podSpec = { containers: [{ name: 'c', image: 'nginx' }] }

let count = 0
export const nextName = (): string => `work-${++count}`

async function isDone(cluster: Subject, path: string, object: object, isWanted: (made: any) => unknown): Promise<boolean> {
  const name = nextName()
  if ((await cluster.request('POST', path, { metadata: { name }, ...object })).code !== 201) return false
  const done = await becomes(cluster, async () => isWanted((await cluster.request('GET', `${path}/${name}`)).body?.status ?? {}))
  await cluster.request('DELETE', `${path}/${name}?gracePeriodSeconds=0&propagationPolicy=Background`)
  return done
}

export const writes = (cluster: Subject): Promise<boolean> => isDone(cluster, '/api/v1/namespaces/default/configmaps', {}, () => true)

export const runsOn = (cluster: Subject, nodeName: string): Promise<boolean> =>
  isDone(cluster, podsPath, { spec: { ...podSpec, nodeName } }, ({ phase }) => phase === 'Running')

const template = { metadata: { labels: { app: 'work' } }, spec: podSpec }
const workload = { spec: { replicas: 0, selector: { matchLabels: { app: 'work' } }, template } }
const isObserved = ({ observedGeneration }: any): boolean => observedGeneration === 1

async function resolves(cluster: Subject): Promise<boolean> {
  const address = (await cluster.request('GET', '/api/v1/namespaces/kube-system/services/kube-dns')).body.spec?.clusterIP
  if (address === undefined) return false
  const resolver = new Resolver({ timeout: cluster.patienceMs, tries: 1 })
  resolver.setServers([address, `${address}:50053`])
  return resolver.resolve4('kubernetes.default.svc.cluster.local').then(Boolean, () => false)
}

const components: Readonly<Record<string, (cluster: Subject) => Promise<boolean>>> = {
  dns: resolves,
  scheduler: cluster => isDone(cluster, podsPath, { spec: { ...podSpec, nodeSelector: { no: 'where' } } }, ({ conditions }) => conditions),
  'deployment-controller': cluster => isDone(cluster, '/apis/apps/v1/namespaces/default/deployments', workload, isObserved),
  'statefulset-controller': cluster => isDone(cluster, '/apis/apps/v1/namespaces/default/statefulsets', workload, isObserved),
  'daemonset-controller': cluster => {
    const spec = { selector: workload.spec.selector, template: { ...template, spec: { ...podSpec, nodeSelector: { no: 'where' } } } }
    return isDone(cluster, '/apis/apps/v1/namespaces/default/daemonsets', { spec }, isObserved)
  },
  'replication-controller': cluster =>
    isDone(cluster, '/api/v1/namespaces/default/replicationcontrollers', { spec: { replicas: 0, template } }, isObserved)
}

/** Whether the node, component or store machine is doing its work. */
export function works(cluster: Subject, victim: string): Promise<boolean> {
  if (victim.startsWith('worker-')) return runsOn(cluster, victim)
  return components[victim]?.(cluster) ?? writes(cluster)
}
