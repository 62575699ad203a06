// Generates a workload with its budget and volumes. Its pods have its name in the label `app`.

import { integerBelow, pick, type Random } from '../../../lib/runtime/std/index.js'

export const poolLabel = 'eks.amazonaws.com/nodegroup'
export const zoneLabel = 'topology.kubernetes.io/zone'
/** kwok makes a pod Ready after this time. kabuki does not read it. */
export const readyDelayAnnotation = 'example.com/ready-delay'
const hostLabel = 'kubernetes.io/hostname'
const driver = 'disk.example.com'

const priorities = { low: -10, patient: 500, high: 1000 }
export const priorityClasses = Object.entries(priorities).map(([name, value]) => ({
  apiVersion: 'scheduling.k8s.io/v1',
  kind: 'PriorityClass',
  metadata: { name },
  value,
  ...(name === 'patient' && { preemptionPolicy: 'Never' })
}))

export const storageObjects = [
  // kwok starts a pod without waiting for its volumes, so the driver must be one that does not attach them.
  { apiVersion: 'storage.k8s.io/v1', kind: 'CSIDriver', metadata: { name: driver }, spec: { attachRequired: false } }
]

/** `milliCores` is what all of its pods request. */
export function drawWorkload(random: Random, { pool, nodes, index, milliCores }) {
  const kind = pick(random, ['Deployment', 'Deployment', 'Deployment', 'StatefulSet'])
  const name = `${pool.name}-${kind === 'Deployment' ? 'web' : 'db'}-${index + 1}`
  const replicas = Math.max(
    pick(random, kind === 'Deployment' ? [1, 2, 3, 4, 6, 9] : [1, 2, 3]),
    Math.ceil(milliCores / (600 * pool.cores))
  )
  const cpu = Math.max(50, 50 * Math.round(milliCores / replicas / 50))
  const requests = { cpu: `${cpu}m`, memory: `${Math.round(cpu * pick(random, [1, 2, 4, 5]))}Mi` }
  const priorityClassName = pick(random, [undefined, undefined, undefined, 'low', 'low', 'patient', 'high', 'high'])
  const selector = { matchLabels: { app: name } }
  const template = {
    metadata: {
      labels: { app: name },
      annotations: { [readyDelayAnnotation]: `${pick(random, [1, 2, 3, 5, 10, 20, 30])}s` }
    },
    spec: {
      containers: [{ name: 'main', image: `example.com/${name}`, resources: { requests } }],
      priorityClassName,
      tolerations: drawTolerations(random, pool),
      ...((pool.isTainted || random() < 0.6) && { nodeSelector: { [poolLabel]: pool.name } }),
      ...drawPlacement(random, pool, selector)
    }
  }
  const stateful = kind === 'StatefulSet' ? drawStatefulParts(random, name, replicas, nodes) : undefined
  const spec = { replicas, selector, template, ...stateful?.spec }
  const workload = { apiVersion: 'apps/v1', kind, metadata: { name }, spec }
  return {
    priority: priorities[priorityClassName] ?? 0,
    objects: [...(stateful?.objects ?? []), workload, ...drawBudgets(random, name, replicas, selector)]
  }
}

function drawTolerations(random: Random, { isTainted }): object[] {
  const dedicated = isTainted ? [{ key: 'dedicated', operator: 'Exists' }] : []
  const tolerationSeconds = pick(random, [undefined, undefined, undefined, undefined, 30, 120])
  if (tolerationSeconds === undefined) return dedicated
  const keys = ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready']
  return [...dedicated, ...keys.map(key => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds }))]
}

function drawPlacement(random: Random, pool, labelSelector: object): object {
  const spread = (topologyKey: string, whenUnsatisfiable: string, more = {}) => ({
    topologySpreadConstraints: [
      { maxSkew: pick(random, [1, 1, 2]), topologyKey, whenUnsatisfiable, labelSelector, ...more }
    ]
  })
  const required = (terms: object) => ({ requiredDuringSchedulingIgnoredDuringExecution: terms })
  const preferred = (term: object) => ({ preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, ...term }] })
  const inZones = { matchExpressions: [{ key: zoneLabel, operator: 'In', values: pool.zones.slice(0, -1) }] }
  return pick(random, [
    {},
    {},
    {},
    spread(zoneLabel, 'DoNotSchedule'),
    spread(zoneLabel, 'DoNotSchedule', { nodeTaintsPolicy: 'Honor' }),
    spread(zoneLabel, 'ScheduleAnyway'),
    spread(hostLabel, 'DoNotSchedule'),
    { affinity: { podAntiAffinity: required([{ labelSelector, topologyKey: hostLabel }]) } },
    { affinity: { podAntiAffinity: required([{ labelSelector, topologyKey: zoneLabel }]) } },
    { affinity: { podAntiAffinity: preferred({ podAffinityTerm: { labelSelector, topologyKey: hostLabel } }) } },
    { affinity: { podAffinity: required([{ labelSelector, topologyKey: zoneLabel }]) } },
    { affinity: { nodeAffinity: required({ nodeSelectorTerms: [inZones] }) } },
    { affinity: { nodeAffinity: preferred({ preference: inZones }) } }
  ])
}

/** The volumes exist already, in a zone or on a node, and the scheduler binds them. */
function drawStatefulParts(random: Random, name: string, replicas: number, nodes: any[]) {
  const key = pick(random, [zoneLabel, zoneLabel, hostLabel])
  const first = integerBelow(random, nodes.length)
  const [accessModes, storage] = [['ReadWriteOnce'], '10Gi']
  const volumes = Array.from({ length: replicas }, (_, index) => {
    const values = [nodes[(first + index) % nodes.length].metadata.labels[key]]
    const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values }] }] } }
    const csi = { driver, volumeHandle: `${name}-${index}` }
    return {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: `${name}-${index}` },
      spec: { accessModes, capacity: { storage }, storageClassName: name, csi, nodeAffinity }
    }
  })
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer'
  }
  const claim = { accessModes, storageClassName: name, resources: { requests: { storage } } }
  const spec = {
    serviceName: name,
    podManagementPolicy: pick(random, ['OrderedReady', 'Parallel']),
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }]
  }
  return { spec, objects: [storageClass, ...volumes] }
}

function drawBudgets(random: Random, name: string, replicas: number, selector: object): object[] {
  const limits = [{ maxUnavailable: 1 }, { maxUnavailable: 1 }, { minAvailable: '50%' }, { minAvailable: replicas }]
  if (random() < 0.55) return []
  const spec = { selector, ...pick(random, limits) }
  return [{ apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name }, spec }]
}
