// What the timed operations do. Each verb prepares its objects, and resolves to the part that is timed.

import { mirror } from './mirror.js'
import { playedTaint } from './played-nodes.js'
import type { Subject } from './subject.js'

export interface Timed {
  act(): Promise<unknown>
  isDone(): unknown
}

export interface Verb {
  readonly name: string
  /** The largest size for each kind. It is lower where Kubernetes works on one pod at a time. */
  readonly sizesMax: Readonly<Record<string, number>>
  prepare(subject: Subject): Promise<Timed>
}

/** kubectl waits this long before it repeats an eviction. */
const evictionRetryS = 5
const upTo500 = (...kinds: string[]) => Object.fromEntries(kinds.map(kind => [kind, 500]))
const replicated = upTo500('Deployment', 'ReplicaSet', 'StatefulSet')

async function withPods(subject: Subject, count = subject.size): Promise<void> {
  await subject.prepareNodes()
  await subject.startPods(count)
}

/** Starts the pods on one node, and adds a second. Resolves to the path of the first. */
async function withFullNode(subject: Subject): Promise<string> {
  await subject.addNodes(1)
  await subject.startPods()
  await subject.addNodes(1)
  return `/api/v1/nodes/${subject.nodes[0]}`
}

const hasMoved = (subject: Subject): boolean =>
  subject.hasPods(subject.kind === 'Pod' ? 0 : subject.size, pod => pod.spec.nodeName === subject.nodes[1])

async function drain(subject: Subject): Promise<Timed> {
  const { probe } = subject
  const node = await withFullNode(subject)
  const evict = async ({ metadata: { name } }) => {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }
    return (await probe.send('POST', `${subject.pathOf('Pod')}/${name}/eviction`, eviction)).status
  }
  const act = async () => {
    await probe.request('PATCH', node, { spec: { unschedulable: true } })
    for (let pods = subject.pods(); pods.length > 0;) {
      const rejected = []
      for (const pod of pods) if ((await evict(pod)) === 429) rejected.push(pod)
      if (rejected.length > 0) await probe.plane.sleep(evictionRetryS)
      pods = rejected
    }
  }
  return { act, isDone: () => hasMoved(subject) }
}

async function createConfigMaps(subject: Subject, metadata = {}): Promise<() => any[]> {
  const path = subject.pathOf('ConfigMap')
  const labels = { part: 'yes' }
  const parts = await mirror(subject.probe, `${path}?labelSelector=part`)
  await subject.repeat(subject.size, index =>
    subject.probe.request('POST', path, { metadata: { name: `part-${index}`, labels, ...metadata } })
  )
  return parts
}

async function createNamespaces({ probe, name, size }: Subject): Promise<void> {
  for (let index = 0; index < size; index++)
    await probe.request('POST', '/api/v1/namespaces', { metadata: { name: `${name}-${index}`, labels: { of: name } } })
}

async function mirrorAccounts({ probe, name, size }: Subject): Promise<() => boolean> {
  const accounts = await mirror(probe, '/api/v1/serviceaccounts?fieldSelector=metadata.name%3Ddefault')
  return () => accounts().filter(({ metadata }) => metadata.namespace.startsWith(`${name}-`)).length === size
}

const collect = (propagationPolicy: string) => async (subject: Subject) => {
  const { probe } = subject
  const act = () => probe.request('DELETE', `${subject.pathOf()}/web`, { propagationPolicy })
  if (subject.kind !== 'ConfigMap') {
    await withPods(subject)
    return { act, isDone: () => subject.pods().length === 0 }
  }
  const { metadata } = await probe.request('POST', subject.pathOf(), { metadata: { name: 'web' } })
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'web', uid: metadata.uid }]
  const parts = await createConfigMaps(subject, { ownerReferences })
  return { act, isDone: () => parts().length === 0 }
}

export const verbs: readonly Verb[] = [
  {
    name: 'create',
    sizesMax: { ...replicated, ...upTo500('Job', 'Pod'), DaemonSet: 100 },
    async prepare(subject) {
      await subject.prepareNodes()
      return { act: () => subject.createPods(), isDone: () => subject.hasPods(subject.size) }
    }
  },
  {
    name: 'create',
    sizesMax: upTo500('Namespace'),
    prepare: async subject => ({ act: () => createNamespaces(subject), isDone: await mirrorAccounts(subject) })
  },
  {
    name: 'create',
    sizesMax: upTo500('Service'),
    async prepare(subject) {
      const spec = { selector: { app: 'web' }, ports: [{ port: 80 }], clusterIP: 'None' }
      const create = index => subject.probe.request('POST', subject.pathOf(), { metadata: { name: `s${index}` }, spec })
      const slices = await mirror(subject.probe, subject.pathOf('EndpointSlice'))
      return { act: () => subject.repeat(subject.size, create), isDone: () => slices().length >= subject.size }
    }
  },
  {
    name: 'scale up',
    sizesMax: replicated,
    async prepare(subject) {
      await withPods(subject, 1)
      const replicas = subject.size + 1
      return { act: () => subject.patch({ spec: { replicas } }), isDone: () => subject.hasPods(replicas) }
    }
  },
  {
    name: 'scale down',
    sizesMax: replicated,
    async prepare(subject) {
      await withPods(subject)
      return { act: () => subject.patch({ spec: { replicas: 0 } }), isDone: () => subject.hasPods(0) }
    }
  },
  {
    name: 'roll',
    sizesMax: { Deployment: 500, StatefulSet: 100, DaemonSet: 100 },
    async prepare(subject) {
      await withPods(subject)
      return {
        act: () => subject.patch({ spec: { template: { metadata: { annotations: { rolled: 'yes' } } } } }),
        isDone: () => subject.hasPods(subject.size, pod => pod.metadata.annotations?.rolled)
      }
    }
  },
  { name: 'drain', sizesMax: replicated, prepare: drain },
  {
    name: 'drain with a budget',
    sizesMax: { Deployment: 100, StatefulSet: 100 },
    async prepare(subject) {
      const spec = { maxUnavailable: '25%', selector: { matchLabels: { app: 'web' } } }
      await subject.probe.request('POST', subject.pathOf('PodDisruptionBudget'), { metadata: { name: 'web' }, spec })
      return drain(subject)
    }
  },
  {
    name: 'evict',
    sizesMax: { ...replicated, Pod: 500 },
    async prepare(subject) {
      const node = await withFullNode(subject)
      const taints = [playedTaint, { key: 'broken', effect: 'NoExecute' }]
      return { act: () => subject.probe.request('PATCH', node, { spec: { taints } }), isDone: () => hasMoved(subject) }
    }
  },
  { name: 'collect', sizesMax: { ...replicated, ...upTo500('Job', 'ConfigMap') }, prepare: collect('Background') },
  { name: 'collect first', sizesMax: upTo500('Deployment', 'ConfigMap'), prepare: collect('Foreground') },
  {
    name: 'delete the namespace of',
    sizesMax: upTo500('Deployment', 'Pod', 'ConfigMap'),
    async prepare(subject) {
      await (subject.kind === 'ConfigMap' ? createConfigMaps(subject) : withPods(subject))
      const path = `/api/v1/namespaces/${subject.name}`
      return {
        act: () => subject.probe.request('DELETE', path),
        isDone: async () => (await subject.probe.send('GET', path)).status === 404
      }
    }
  },
  {
    name: 'delete',
    sizesMax: { Namespace: 200 },
    async prepare(subject) {
      const { probe, name, size } = subject
      const haveAccounts = await mirrorAccounts(subject)
      const namespaces = await mirror(probe, `/api/v1/namespaces?labelSelector=of%3D${name}`)
      await createNamespaces(subject)
      await probe.require('the namespaces have their accounts', haveAccounts)
      return {
        act: () => subject.repeat(size, index => probe.request('DELETE', `/api/v1/namespaces/${name}-${index}`)),
        isDone: () => namespaces().length === 0
      }
    }
  }
]
