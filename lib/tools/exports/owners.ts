// Makes sure that the garbage collector finds the owner of every exported object. A missing owner of pods is rebuilt
// from them, so that they are replaced as before.

import type { NodeSelectorTerm, Pod, PodSpec, PodTemplateSpec } from '../../kubernetes/kinds/index.js'
import {
  type ApiObject,
  cloneJson,
  controllerOf,
  controllerReference,
  type OwnerReference
} from '../../kubernetes/object/index.js'
import { getOwn } from '../../runtime/std/index.js'
import type { ObjectDecoder } from './decoder.js'
import type { ObjectSet } from './object-set.js'
import { byAge, containersIn, isActive, isTokenVolume, podOwnerKinds } from './pod-specs.js'

/** A controller sets these on each pod. */
const perPodLabels = [
  'controller-revision-hash',
  'pod-template-generation',
  'statefulset.kubernetes.io/pod-name',
  'apps.kubernetes.io/pod-index',
  'batch.kubernetes.io/job-completion-index'
]
/** The scheduler, admission or a controller sets these on each pod. */
const perPodFields = [
  'nodeName',
  'hostname',
  'subdomain',
  'ephemeralContainers',
  'priority',
  'preemptionPolicy',
  'overhead'
] as const
/** It gives a selector to an owner whose pods have no label in common. */
const ownerLabel = 'kabuki.dev/owner'

export function fillOwners(objects: ObjectSet, decoder: ObjectDecoder): void {
  const isMissing = (pod: Pod): boolean => {
    const owner = controllerOf(pod)
    if (owner === undefined || !podOwnerKinds.includes(decoder.kindOf(owner)?.kind ?? '')) return false
    return objects.get(owner.kind, pod.metadata.namespace, owner.name) === undefined
  }
  const keyOf = (pod: Pod): string => `${controllerOf(pod)?.kind}/${pod.metadata.namespace}/${controllerOf(pod)?.name}`
  for (const pods of Map.groupBy(objects.list('Pod').filter(isMissing).sort(byAge), keyOf).values())
    if (pods.some(isActive)) objects.fill(rebuildOwner(objects, pods.filter(isActive)))
  for (const object of objects.all()) repairReferences(objects, object, decoder)
}

/** A reference to a custom resource stays. Its kind is not served, so the garbage collector leaves its object alone. */
function repairReferences(objects: ObjectSet, { metadata }: ApiObject, decoder: ObjectDecoder): void {
  if (metadata.ownerReferences === undefined) return
  metadata.ownerReferences = metadata.ownerReferences.flatMap(reference => {
    const kind = decoder.kindOf(reference)
    if (kind === undefined) return reference
    const owner = objects.get(kind.kind, kind.namespaced ? metadata.namespace : undefined, reference.name)
    return owner === undefined ? [] : { ...reference, apiVersion: owner.apiVersion, uid: owner.metadata.uid as string }
  })
  if (metadata.ownerReferences.length === 0) delete metadata.ownerReferences
}

/** `pods` are its active pods, the oldest first. */
function rebuildOwner(objects: ObjectSet, pods: readonly Pod[]): ApiObject & { spec: object } {
  const newest = pods.at(-1) as Pod
  const { kind, name, uid } = controllerOf(newest) as OwnerReference
  const { namespace = '', creationTimestamp } = (pods[0] as Pod).metadata
  const labels = commonLabelsOf(pods, uid)
  const template: PodTemplateSpec = { metadata: { labels }, spec: templateSpecOf(newest) }
  const metadata = { name, namespace, uid, labels: { ...labels }, ...(creationTimestamp && { creationTimestamp }) }
  const replicas = pods.length
  const selector = { matchLabels: { ...labels } }
  if (kind === 'ReplicationController')
    return { apiVersion: 'v1', kind, metadata, spec: { replicas, selector: selector.matchLabels, template } }
  if (kind === 'Job')
    return {
      apiVersion: 'batch/v1',
      kind,
      metadata,
      spec: { parallelism: replicas, manualSelector: true, selector, template }
    }
  const owner = { apiVersion: 'apps/v1', kind, metadata }
  if (kind === 'StatefulSet') return { ...owner, spec: { selector, template, ...statefulFields(pods, template.spec) } }
  if (kind === 'DaemonSet') {
    template.spec.affinity = {
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: nodeTermsOf(pods) } }
    }
    return { ...owner, spec: { selector, template } }
  }
  const deployment = objects.get('Deployment', namespace, name.replace(/-[^-]+$/, ''))
  const owned = deployment && labels['pod-template-hash'] && { ownerReferences: [controllerReference(deployment)] }
  return { ...owner, metadata: { ...metadata, ...owned }, spec: { replicas, selector, template } }
}

function commonLabelsOf(pods: readonly Pod[], ownerUid: string): Record<string, string> {
  const common = Object.entries(pods[0]?.metadata.labels ?? {}).filter(
    ([key, value]) =>
      !perPodLabels.includes(key) && pods.every(({ metadata }) => getOwn(metadata.labels, key) === value)
  )
  if (common.length > 0) return Object.fromEntries(common)
  for (const { metadata } of pods) metadata.labels = { ...metadata.labels, [ownerLabel]: ownerUid }
  return { [ownerLabel]: ownerUid }
}

function templateSpecOf(pod: Pod): PodSpec {
  // The API server has merged the label keys into the selectors beside them.
  const spec: PodSpec = JSON.parse(
    JSON.stringify(pod.spec, (key, value) => (/^(mis)?matchLabelKeys$/.test(key) ? undefined : value))
  )
  for (const name of perPodFields) delete spec[name]
  spec.volumes &&= spec.volumes.filter(volume => !isTokenVolume(volume))
  for (const container of containersIn(spec))
    container.volumeMounts &&= container.volumeMounts.filter(mount => !isTokenVolume(mount))
  return spec
}

/** Moves the pod's own claims from `spec` into claim templates. */
function statefulFields(pods: readonly Pod[], spec: PodSpec): object {
  const {
    metadata,
    spec: { subdomain = '' }
  } = pods.at(-1) as Pod
  const claimed = (spec.volumes ?? []).filter(
    ({ name, persistentVolumeClaim }) => persistentVolumeClaim?.claimName === `${name}-${metadata.name}`
  )
  spec.volumes &&= spec.volumes.filter(volume => !claimed.includes(volume))
  const ordinals = pods.map(pod => Number(/-(\d{1,6})$/.exec(pod.metadata.name ?? '')?.[1] ?? 0))
  const start = Math.min(...ordinals)
  const claimSpec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
  return {
    serviceName: subdomain,
    replicas: Math.max(...ordinals) - start + 1,
    ...(start > 0 && { ordinals: { start } }),
    volumeClaimTemplates: claimed.map(({ name }) => ({ metadata: { name }, spec: cloneJson(claimSpec) }))
  }
}

/** The pods do not show which nodes their DaemonSet selects, so it gets exactly theirs. */
const nodeTermsOf = (pods: readonly Pod[]): NodeSelectorTerm[] =>
  pods.flatMap(({ spec: { nodeName, affinity } }) =>
    nodeName === undefined
      ? (affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [])
      : { matchFields: [{ key: 'metadata.name', operator: 'In', values: [nodeName] }] }
  )
