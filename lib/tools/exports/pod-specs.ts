// Finds the pod specs in objects, and the pods of workloads.

import type { Container, CronJob, Pod, PodSpec, PodTemplateSpec } from '../../kubernetes/kinds/index.js'
import { type ApiObject, controllerOf, parseTime } from '../../kubernetes/object/index.js'
import type { ObjectSet } from './object-set.js'

export interface Workload extends ApiObject {
  spec: { template: PodTemplateSpec }
}

/** The kinds that create pods themselves. */
export const podOwnerKinds: readonly string[] = [
  'ReplicaSet',
  'ReplicationController',
  'StatefulSet',
  'DaemonSet',
  'Job'
]

/** A pod counts as its own template. */
export function templateOf(object: ApiObject): PodTemplateSpec | undefined {
  if (object.kind === 'Pod') return object as Pod
  if (object.kind === 'CronJob') return (object as CronJob).spec?.jobTemplate?.spec?.template
  return object.kind === 'Deployment' || podOwnerKinds.includes(object.kind)
    ? (object as Workload).spec?.template
    : undefined
}

export const containersIn = (spec: PodSpec): Container[] => [
  ...(spec.initContainers ?? []),
  ...(spec.containers ?? []),
  ...(spec.ephemeralContainers ?? [])
]

export const isFinished = ({ status }: Pod): boolean => status?.phase === 'Succeeded' || status?.phase === 'Failed'

/** Whether the pod runs or waits to, and is not being deleted. */
export const isActive = (pod: Pod): boolean => !isFinished(pod) && pod.metadata.deletionTimestamp === undefined

export const isTokenVolume = ({ name }: { readonly name: string }): boolean => name.startsWith('kube-api-access-')

const createdMsOf = ({ metadata }: ApiObject): number => parseTime(metadata.creationTimestamp ?? '') ?? 0
export const byAge = (a: ApiObject, b: ApiObject): number => createdMsOf(a) - createdMsOf(b)

export function annotate(object: Pick<PodTemplateSpec, 'metadata'>, key: string, value: string): void {
  object.metadata ??= {}
  object.metadata.annotations = { ...object.metadata.annotations, [key]: value }
}

/** Returns each object that creates pods, with its active pods, the oldest first. */
export function podOwnersOf(objects: ObjectSet): (readonly [Workload, readonly Pod[]])[] {
  const podsByOwner = Map.groupBy(objects.list('Pod').filter(isActive).sort(byAge), pod => controllerOf(pod)?.uid)
  return podOwnerKinds
    .flatMap(kind => objects.list(kind) as Workload[])
    .map(owner => [owner, podsByOwner.get(owner.metadata.uid) ?? []] as const)
}
