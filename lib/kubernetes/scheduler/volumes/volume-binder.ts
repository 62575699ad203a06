// Binds the volumes that the scheduler chose for a pod before the pod itself is bound, like the PreBind step of
// upstream's VolumeBinding plugin. This code starts each binding, and the PersistentVolume controller completes it.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, resources } from '../../client/index.js'
import type { PersistentVolumeClaim } from '../../kinds/index.js'
import { claimKeyOf, isFullyBound, volumeAnnotations } from '../../volumes/index.js'
import type { StorageCache, VolumeChoice } from './storage-cache.js'

export const bindTimeoutMs = 600_000 // Upstream's bindTimeoutSeconds.
const pollIntervalMs = 20

/** Starts the bindings and waits until they are complete. Returns an error message, or undefined on success. */
export function* bindVolumes(
  client: ApiClient,
  storage: StorageCache,
  { bind, provision }: VolumeChoice,
  nodeName: string,
  nowMs: () => number
): Flow<string | undefined> {
  const pendingClaims: PersistentVolumeClaim[] = []
  for (const { volume, claim } of bind) {
    const { apiVersion, kind, metadata } = claim
    const { namespace = '', name = '', uid = '', resourceVersion = '' } = metadata
    const newAnnotations = { ...volume.metadata.annotations, [volumeAnnotations.boundByController]: 'yes' }
    const claimRef = { apiVersion, kind, namespace, name, uid, resourceVersion }
    const bound = {
      ...volume,
      metadata: { ...volume.metadata, annotations: newAnnotations },
      spec: { ...volume.spec, claimRef }
    }
    const written = yield* client.update(resources.persistentVolumes, bound)
    if (!written.ok) return written.error.message
    pendingClaims.push(claim)
  }
  for (const claim of provision) {
    const newAnnotations = { ...claim.metadata.annotations, [volumeAnnotations.selectedNode]: nodeName }
    const written = yield* client.update(resources.persistentVolumeClaims, {
      ...claim,
      metadata: { ...claim.metadata, annotations: newAnnotations }
    })
    if (!written.ok) return written.error.message
    pendingClaims.push(written.value)
  }
  return yield* waitUntilBound(storage, pendingClaims, provision, nodeName, nowMs)
}

function* waitUntilBound(
  storage: StorageCache,
  claims: readonly PersistentVolumeClaim[],
  provision: readonly PersistentVolumeClaim[],
  nodeName: string,
  nowMs: () => number
): Flow<string | undefined> {
  const provisionedKeys = new Set(provision.map(claimKeyOf))
  // The claims that were seen with the selected-node annotation. If it is removed later, provisioning has failed.
  const seenWithNode = new Set<string>()
  for (const untilMs = nowMs() + bindTimeoutMs; nowMs() < untilMs;) {
    let unboundCount = 0
    for (const claim of claims) {
      const key = claimKeyOf(claim)
      const current = storage.claims.get(key)
      if (current === undefined || current.metadata.uid !== claim.metadata.uid)
        return `binding volumes: persistentvolumeclaim "${claim.metadata.name}" not found`
      if (current.metadata.annotations?.[volumeAnnotations.selectedNode] === nodeName) seenWithNode.add(key)
      else if (provisionedKeys.has(key) && seenWithNode.has(key))
        return `binding volumes: provisioning failed for PVC "${claim.metadata.name}"`
      if (!isFullyBound(current)) unboundCount++
    }
    if (unboundCount === 0) return undefined
    yield* sleep('monotonic', pollIntervalMs)
  }
  return 'binding volumes: context deadline exceeded'
}
