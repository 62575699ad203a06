// Builds the ControllerRevisions of an export's StatefulSets and DaemonSets. Without them, a controller would hash the
// template anew, get another name than its pods have, and replace them all.

import type {
  ControllerRevision,
  DaemonSet,
  Pod,
  PodTemplateSpec,
  StatefulSet
} from '../../../kubernetes/kinds/index.js'
import { cloneJson, controllerReference, withSortedKeys } from '../../../kubernetes/object/index.js'
import type { ObjectSet } from '../object-set.js'
import { annotate, podOwnersOf, type Workload } from '../pod-specs.js'
import { distinctRevisionAnnotation } from '../templates.js'

const hashLabel = 'controller-revision-hash'
/** This is the hash of a revision that no pod has. */
const unusedHash = 'exported'

export function addRevisions(objects: ObjectSet): void {
  for (const [owner, pods] of podOwnersOf(objects)) {
    if (pods.length === 0) continue
    if (owner.kind === 'StatefulSet')
      for (const each of statefulRevisions(owner as StatefulSet, pods)) objects.add(each)
    if (owner.kind === 'DaemonSet') objects.add(daemonRevision(owner as DaemonSet, pods))
  }
}

function statefulRevisions(set: StatefulSet, pods: readonly Pod[]): ControllerRevision[] {
  const update = set.status?.updateRevision ?? hashOf(pods.at(-1)) ?? `${set.metadata.name}-${unusedHash}`
  const current = set.status?.currentRevision ?? update
  set.status = { replicas: pods.length, ...set.status, currentRevision: current, updateRevision: update }
  if (current === update) for (const pod of pods) setHash(pod, update)
  const build = (name: string, template: PodTemplateSpec, number: number): ControllerRevision =>
    buildRevision(set, template, name, { 'controller.kubernetes.io/hash': name.replace(/.*-/, '') }, number)
  if (current === update) return [build(update, set.spec.template, 1)]
  // The export lacks the earlier template, so the current one stands in for it.
  const earlier = cloneJson(set.spec.template)
  annotate(earlier, distinctRevisionAnnotation, current)
  return [build(current, earlier, 1), build(update, set.spec.template, 2)]
}

function daemonRevision(set: DaemonSet, pods: readonly Pod[]): ControllerRevision {
  const { updatedNumberScheduled = 0, currentNumberScheduled = 0 } = set.status ?? {}
  const isRolledOut = updatedNumberScheduled >= currentNumberScheduled
  const hash = (isRolledOut || updatedNumberScheduled > 0 ? hashOf(pods.at(-1)) : undefined) ?? unusedHash
  if (isRolledOut) for (const pod of pods) setHash(pod, hash)
  return buildRevision(set, set.spec.template, `${set.metadata.name}-${hash}`, { [hashLabel]: hash }, 1)
}

const hashOf = (pod: Pod | undefined): string | undefined => pod?.metadata.labels?.[hashLabel]

function setHash({ metadata }: Pod, hash: string): void {
  metadata.labels = { ...metadata.labels, [hashLabel]: hash }
}

const buildRevision = (
  owner: Workload,
  template: PodTemplateSpec,
  name: string,
  labels: Readonly<Record<string, string>>,
  revision: number
): ControllerRevision => ({
  apiVersion: 'apps/v1',
  kind: 'ControllerRevision',
  metadata: {
    name,
    namespace: owner.metadata.namespace ?? '',
    creationTimestamp: owner.metadata.creationTimestamp ?? '',
    labels: { ...template.metadata?.labels, ...labels },
    ownerReferences: [controllerReference(owner)]
  },
  data: withSortedKeys({ spec: { template: { ...template, $patch: 'replace' } } }) as NonNullable<
    ControllerRevision['data']
  >,
  revision
})
