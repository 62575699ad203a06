// Adjusts the templates of an export's workloads, so that no rollout starts, and so that a new pod is like the exported
// ones although the webhooks and controllers that shaped those do not run here.

import type { Container, Pod, PodSpec, ReplicaSet, Toleration } from '../../kubernetes/kinds/index.js'
import { cloneJson, controllerOf, sameQuantities, templatesEqual } from '../../kubernetes/object/index.js'
import type { ObjectSet } from './object-set.js'
import { annotate, byAge, podOwnersOf, templateOf, type Workload } from './pod-specs.js'

const revisionAnnotation = 'deployment.kubernetes.io/revision'
/** It tells two templates apart that differed only in hidden values. */
export const distinctRevisionAnnotation = 'kabuki.dev/revision'

export function matchTemplatesToPods(objects: ObjectSet): void {
  for (const [owner, pods] of podOwnersOf(objects)) {
    const pod = pods.at(-1)
    if (pod !== undefined && isUpToDate(owner)) addInjected(owner, pod)
  }
  for (const object of objects.all()) {
    const spec = object.kind === 'Pod' ? undefined : templateOf(object)?.spec
    // No controller would open these gates, and a simulated kubelet would reject the others.
    delete spec?.readinessGates
    delete spec?.securityContext?.sysctls
    delete spec?.os
  }
}

/** Whether the owner's newest pod has its template. */
function isUpToDate(owner: Workload): boolean {
  const { status = {} } = owner as { status?: { updatedReplicas?: number; updatedNumberScheduled?: number } }
  if (owner.kind === 'StatefulSet') return (status.updatedReplicas ?? 0) > 0
  return owner.kind !== 'DaemonSet' || (status.updatedNumberScheduled ?? 0) > 0
}

/** Copies to the template what admission has added to the pod, as far as it affects scheduling and eviction. */
function addInjected(
  {
    kind,
    spec: {
      template: { spec }
    }
  }: Workload,
  { spec: actual }: Pod
): void {
  spec.containers = withInjected(spec.containers, actual.containers)
  if (actual.initContainers !== undefined)
    spec.initContainers = withInjected(spec.initContainers ?? [], actual.initContainers)
  const copyIfSet = <K extends keyof PodSpec>(name: K): void => {
    if (actual[name] !== undefined) spec[name] = cloneJson(actual[name])
  }
  copyIfSet('nodeSelector')
  copyIfSet('priorityClassName')
  copyIfSet('schedulerName')
  // A DaemonSet's controller sets the affinity and many tolerations of its pods.
  if (kind === 'DaemonSet') return
  if (spec.affinity === undefined) copyIfSet('affinity')
  if (spec.topologySpreadConstraints === undefined) copyIfSet('topologySpreadConstraints')
  if ((actual.tolerations ?? []).filter(each => !isDefault(each)).length > (spec.tolerations ?? []).length)
    copyIfSet('tolerations')
}

const isDefault = ({ key, tolerationSeconds }: Toleration): boolean =>
  tolerationSeconds === 300 && (key === 'node.kubernetes.io/not-ready' || key === 'node.kubernetes.io/unreachable')

const withInjected = (own: readonly Container[], actual: readonly Container[]): Container[] =>
  actual.map(container => {
    const { volumeMounts: _mounts, volumeDevices: _devices, env: _env, envFrom: _envFrom, ...injected } = container
    const written = own.find(({ name }) => name === container.name)
    if (written === undefined) return cloneJson(injected)
    const requested = { ...written.resources?.limits, ...written.resources?.requests }
    if (sameQuantities(requested, container.resources?.requests ?? {})) return written
    return { ...written, resources: cloneJson(container.resources ?? {}) }
  })

/** Gives each Deployment the template of its newest ReplicaSet, and of no other. */
export function matchDeploymentsToReplicaSets(objects: ObjectSet): void {
  const setsByOwner = Map.groupBy(objects.list('ReplicaSet'), set => controllerOf(set)?.uid)
  for (const deployment of objects.list('Deployment')) {
    const [newest, ...older] = (setsByOwner.get(deployment.metadata.uid) ?? []).sort(byRevision).reverse()
    if (newest === undefined) continue
    deployment.spec.template = withoutHash(newest)
    for (const set of older)
      if (templatesEqual(withoutHash(set), deployment.spec.template, 'semantic'))
        annotate(set.spec.template, distinctRevisionAnnotation, set.metadata.name ?? '')
  }
}

const revisionOf = ({ metadata }: ReplicaSet): number => Number(metadata.annotations?.[revisionAnnotation]) || 0
const byRevision = (a: ReplicaSet, b: ReplicaSet): number => revisionOf(a) - revisionOf(b) || byAge(a, b)

function withoutHash({ spec }: ReplicaSet): ReplicaSet['spec']['template'] {
  const template = cloneJson(spec.template)
  delete template.metadata?.labels?.['pod-template-hash']
  return template
}
