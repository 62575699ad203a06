// Prepares manifests for an empty cluster, so that they end up as they would after `helm install --create-namespace`.

import type { Service } from '../../../kubernetes/kinds/index.js'
import { type ApiObject, cloneJson, controllerOf } from '../../../kubernetes/object/index.js'
import { inNamespace, isInstalled, type Manifest, rejectPlaceholderImage, requireName } from '../../manifests/index.js'
import { isSelectedBy, objectName, scaleTargetName } from '../diagnosis/index.js'
import {
  containersOf,
  isWorkload,
  type PreparedManifest,
  type ScenarioSettings,
  templateOf,
  type Workload
} from './application.js'
import { convertCustomWorkloads } from './custom-workloads.js'

const builtInNamespace = /^(default|kube-(system|public|node-lease))$/

/** `namespace` is for the objects that name none. */
export function prepareManifests(
  written: readonly Manifest[],
  isSimulated: (image: string) => boolean,
  namespace?: string,
  runtime: ScenarioSettings['runtime'] = 'stand-in'
): PreparedManifest[] {
  const kept = withoutOwnedObjects(written.filter(isInstalled)).map((manifest, index) =>
    prepareObject(manifest, index, namespace)
  )
  const manifests = convertCustomWorkloads(kept, runtime)
  const installed = manifests.map(({ object }) => object)
  const ofKind = <T>(kind: string): T[] => installed.filter(object => object.kind === kind) as T[]
  for (const manifest of manifests) {
    const { object } = manifest
    if (object.kind === 'PersistentVolumeClaim' && unbindFromMissingVolume(object, ofKind('PersistentVolume')))
      Object.assign(manifest, { guess: 'volume' })
    if (!isWorkload(object)) continue
    rejectPlaceholderImage(
      manifest,
      containersOf(object).map(({ image }) => String(image))
    )
    scaleToMinimum(manifest, installed)
    if (declareTargetPorts(object, ofKind('Service'), isSimulated)) Object.assign(manifest, { guess: 'ports' })
  }
  const declared = new Set(ofKind<ApiObject>('Namespace').map(({ metadata }) => metadata.name))
  // An error about such a namespace points to an object that names it.
  const namespaces = [
    ...new Map(manifests.toReversed().map(manifest => [manifest.object.metadata.namespace ?? 'default', manifest]))
  ]
    .filter(([name]) => !declared.has(name) && !builtInNamespace.test(name))
    .map(([name, manifest]) => ({
      ...manifest,
      guess: 'namespace' as const,
      object: { apiVersion: 'v1', kind: 'Namespace', metadata: { name } }
    }))
  // Webhooks come last, because they reject requests until their pods run.
  const rankOf = ({ object }: Manifest): number => Number(object.kind.endsWith('WebhookConfiguration'))
  return [...namespaces, ...manifests].sort((a, b) => rankOf(a) - rankOf(b))
}

/**
 * Returns the objects that `prepareManifests` drops. The pods of an owned object run, because its owner creates them
 * again.
 */
export function droppedObjects(
  written: readonly Manifest[],
  namespace?: string
): Record<'hooks' | 'owned', Manifest['object'][]> {
  const installed = written.filter(isInstalled)
  const kept = new Set(withoutOwnedObjects(installed))
  const objectOf = ({ object }: Manifest): Manifest['object'] =>
    inNamespace(object, object.metadata.namespace || namespace)
  return {
    hooks: written.filter(manifest => !isInstalled(manifest)).map(objectOf),
    owned: installed.filter(manifest => !kept.has(manifest)).map(objectOf)
  }
}

function prepareObject(manifest: Manifest, index: number, namespace: string | undefined): Manifest {
  const object = cloneJson(manifest.object)
  const { metadata } = object
  // Objects are applied, which needs a name. Helm's hooks often have only a `generateName`.
  if (typeof metadata.generateName === 'string') metadata.name ??= `${metadata.generateName}${index}`
  // Charts often render `namespace:` without a value.
  if (!metadata.namespace) delete metadata.namespace
  if (isWorkload(object)) Reflect.deleteProperty(object, 'status')
  return requireName({ ...manifest, object: inNamespace(object, metadata.namespace ?? namespace) })
}

/** `kubectl get all -o yaml` also exports the ReplicaSets and Pods, which their owners create again. */
function withoutOwnedObjects(manifests: readonly Manifest[]): Manifest[] {
  const names = new Set(manifests.map(({ object }) => `${object.kind} ${object.metadata.name}`))
  return manifests.filter(({ object }) => {
    const owner = Array.isArray(object.metadata.ownerReferences) ? controllerOf(object) : undefined
    return owner === undefined || !names.has(`${owner.kind} ${owner.name}`)
  })
}

/** An exported claim names the volume and the node that it got in its own cluster. Returns true if it was changed. */
function unbindFromMissingVolume({ metadata, spec }: Manifest['object'], volumes: readonly ApiObject[]): boolean {
  if (metadata.annotations?.['pv.kubernetes.io/bind-completed'] === undefined) return false
  if (volumes.some(volume => volume.metadata.name === spec?.volumeName)) return false
  delete spec?.volumeName
  for (const name of Object.keys(metadata.annotations))
    if (/^(pv|volume(\.beta)?)\.kubernetes\.io\//.test(name)) Reflect.deleteProperty(metadata.annotations, name)
  return true
}

/** An autoscaler would do this only after the first fault had met a single replica. */
export function scaleToMinimum(manifest: Manifest, all: readonly Manifest['object'][]): void {
  const { object } = manifest
  const autoscaler = all.find(other => isAutoscalerOf(other, objectName(object)))
  const spec = autoscaler?.spec
  const replicas = object.spec?.replicas ?? undefined
  // Only KEDA scales up from zero.
  if (spec === undefined || (replicas === 0 && autoscaler?.kind !== 'ScaledObject')) return
  Object.assign(manifest, { written: { replicas } })
  const min = spec.minReplicas ?? (spec.minReplicaCount || 1)
  const max = spec.maxReplicas ?? Number.POSITIVE_INFINITY
  if ((replicas ?? 1) < min || replicas > max) object.spec = { ...object.spec, replicas: replicas > max ? max : min }
}

export const isAutoscalerOf = (object: Manifest['object'], workload: string): boolean =>
  ['HorizontalPodAutoscaler', 'ScaledObject'].includes(object.kind) && scaleTargetName(object) === workload

/**
 * A simulated container listens only on the ports that it declares, but Kubernetes does not require that. Returns true
 * if it added any.
 */
function declareTargetPorts(
  workload: Workload,
  services: readonly Service[],
  isSimulated: (image: string) => boolean
): boolean {
  const containers = containersOf(workload)
  if (containers[0] === undefined || containers.some(({ image, ports }) => ports || !isSimulated(String(image))))
    return false
  const targets = services
    .filter(service => isSelectedBy(service, workload.metadata.namespace, templateOf(workload).metadata?.labels))
    .flatMap(({ spec }) => spec.ports ?? [])
    .map(port => port?.targetPort ?? port?.port)
    .filter(Number.isInteger)
  if (targets.length > 0)
    Object.assign(containers[0], { ports: [...new Set(targets)].map(containerPort => ({ containerPort })) })
  return targets.length > 0
}
