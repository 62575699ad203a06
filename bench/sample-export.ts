// Builds the export of an invented cluster. A pod has a sidecar, probes, variables and volumes, and so takes about 6 kB
// as YAML. Each node runs a DaemonSet's pod, and each Deployment has 20 pods, a Service and a budget.

import { randomUUID } from 'node:crypto'
import { stringify } from 'yaml'

export interface ExportSize {
  readonly nodes: number
  readonly podsPerNode: number
}

export const exportedAt = '2026-01-01T00:00:00Z'
const replicas = 20
const deploymentsPerNamespace = 10
const zones = ['a', 'b', 'c']

type Labels = Readonly<Record<string, string>>
type ApiObject = ReturnType<typeof objectOf>

const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index)
const isTrue = (type: string) => ({ type, status: 'True', lastTransitionTime: exportedAt })
const nodeNameOf = (index: number): string => `ip-10-0-${index >> 8}-${index & 255}.region-1.compute.internal`

/** Returns what `kubectl get -o yaml` would print. */
export function formatSampleExport({ nodes: nodeCount, podsPerNode }: ExportSize): string {
  const deploymentCount = Math.floor((nodeCount * (podsPerNode - 1)) / replicas)
  const objects = [
    ...range(nodeCount).map(nodeOf),
    ...agentObjects(nodeCount),
    ...range(deploymentCount).flatMap(index => applicationObjects(index, nodeCount))
  ]
  const items = objects.map(object => stringify([object], { aliasDuplicateObjects: false, indentSeq: false }))
  return `apiVersion: v1\nitems:\n${items.join('')}kind: List\n`
}

const objectOf = (
  apiVersion: string,
  kind: string,
  metadata: { name: string; namespace?: string; labels?: Labels }
) => ({
  apiVersion,
  kind,
  metadata: { ...metadata, uid: randomUUID(), creationTimestamp: exportedAt }
})

function ownedBy({ apiVersion, kind, metadata: { name, uid } }: ApiObject, object: ApiObject): ApiObject {
  const ownerReferences = [{ apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true }]
  return { ...object, metadata: Object.assign({ ownerReferences }, object.metadata) }
}

function nodeOf(index: number): object {
  const name = nodeNameOf(index)
  const labels = {
    'eks.amazonaws.com/nodegroup': index % 4 === 0 ? 'batch' : 'general',
    'kubernetes.io/hostname': name,
    'topology.kubernetes.io/zone': zones[index % zones.length] as string
  }
  const capacity = { cpu: '8', memory: '32Gi', pods: '110' }
  const status = { capacity, allocatable: capacity, conditions: [isTrue('Ready')] }
  return { ...objectOf('v1', 'Node', { name, labels }), status }
}

function agentObjects(nodeCount: number): object[] {
  const metadata = { name: 'agent', namespace: 'kube-system', labels: { app: 'agent' } }
  const set = objectOf('apps/v1', 'DaemonSet', metadata)
  return [
    { ...set, spec: workloadSpecOf('agent', metadata.labels) },
    ...range(nodeCount).map(index => podOf(set, 'agent', index))
  ]
}

function applicationObjects(index: number, nodeCount: number): object[] {
  const [name, namespace] = [`app-${index}`, `team-${Math.floor(index / deploymentsPerNamespace)}`]
  const metadata = { name, namespace, labels: { app: name } }
  const labels = { app: name, 'pod-template-hash': '6cbbf64cf5' }
  const deployment = objectOf('apps/v1', 'Deployment', metadata)
  const set = ownedBy(deployment, objectOf('apps/v1', 'ReplicaSet', { name: `${name}-6cbbf64cf5`, namespace, labels }))
  const status = { replicas, updatedReplicas: replicas, readyReplicas: replicas, availableReplicas: replicas }
  const budget = { maxUnavailable: 1, selector: { matchLabels: metadata.labels } }
  return [
    { ...deployment, spec: { replicas, ...workloadSpecOf(name, metadata.labels) }, status },
    {
      ...set,
      spec: { replicas, ...workloadSpecOf(name, labels) },
      status: { ...status, fullyLabeledReplicas: replicas }
    },
    { ...objectOf('v1', 'Service', metadata), spec: { selector: metadata.labels, ports: [{ port: 8080 }] } },
    { ...objectOf('policy/v1', 'PodDisruptionBudget', metadata), spec: budget },
    ...range(replicas).map(replica => podOf(set, name, (index * replicas + replica) % nodeCount))
  ]
}

const workloadSpecOf = (app: string, labels: Labels) => ({
  selector: { matchLabels: labels },
  template: { metadata: { labels }, spec: podSpecOf(app) }
})

const podSpecOf = (app: string) => ({
  containers: [containerOf(app, 8080), containerOf('proxy', 15_000)],
  volumes: [{ name: 'config', configMap: { name: app, defaultMode: 420 } }]
})

function containerOf(name: string, port: number) {
  const probe = { httpGet: { path: '/healthz', port, scheme: 'HTTP' }, periodSeconds: 10, timeoutSeconds: 1 }
  return {
    name,
    image: `registry.example.com/${name}:1.8.2`,
    imagePullPolicy: 'IfNotPresent',
    env: range(8).map(index => ({ name: `SETTING_NUMBER_${index}`, value: `https://service-${index}.example.com` })),
    envFrom: [{ secretRef: { name } }],
    ports: [{ containerPort: port, protocol: 'TCP' }],
    livenessProbe: probe,
    readinessProbe: probe,
    resources: { limits: { memory: '768Mi' }, requests: { cpu: '200m', memory: '768Mi' } },
    terminationMessagePath: '/dev/termination-log',
    terminationMessagePolicy: 'File',
    volumeMounts: [{ name: 'config', mountPath: '/etc/config' }]
  }
}

const tokenVolume = {
  name: 'kube-api-access-dbmpt',
  projected: {
    sources: [
      { serviceAccountToken: { expirationSeconds: 3607, path: 'token' } },
      { configMap: { name: 'kube-root-ca.crt', items: [{ key: 'ca.crt', path: 'ca.crt' }] } }
    ]
  }
}

function podOf(owner: ApiObject, app: string, nodeIndex: number): object {
  const { containers, volumes } = podSpecOf(app)
  const metadata = { ...owner.metadata, name: `${owner.metadata.name}-${randomUUID().slice(0, 8)}` }
  const { name, namespace = '', labels = {} } = metadata
  const tolerations = ['not-ready', 'unreachable'].map(state => ({
    key: `node.kubernetes.io/${state}`,
    operator: 'Exists',
    effect: 'NoExecute',
    ...(owner.kind !== 'DaemonSet' && { tolerationSeconds: 300 })
  }))
  const types = ['PodReadyToStartContainers', 'Initialized', 'Ready', 'ContainersReady', 'PodScheduled']
  const containerStatuses = containers.map(({ name, image, resources }) => ({
    name,
    image,
    imageID: `${image}@sha256:${'2983f28e'.repeat(8)}`,
    containerID: `containerd://${randomUUID().replaceAll('-', '').repeat(2)}`,
    allocatedResources: resources.requests,
    resources,
    ready: true,
    started: true,
    restartCount: 0,
    state: { running: { startedAt: exportedAt } }
  }))
  return {
    ...ownedBy(owner, objectOf('v1', 'Pod', { name, namespace, labels })),
    spec: {
      containers,
      volumes: [...volumes, tokenVolume],
      tolerations,
      nodeName: nodeNameOf(nodeIndex),
      serviceAccountName: 'default'
    },
    status: {
      phase: 'Running',
      qosClass: 'Burstable',
      startTime: exportedAt,
      conditions: types.map(isTrue),
      containerStatuses
    }
  }
}
