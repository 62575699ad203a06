// Binds the volumes that the scheduler chose for a pod before the pod itself is bound, like the PreBind step of
// upstream's VolumeBinding plugin. This code starts each binding, and the PersistentVolume controller completes it.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, resources } from '../../client/index.js'
import type { PersistentVolumeClaim } from '../../kinds/index.js'
import { annotations, isFullyBound, keyOf } from '../../volumes/index.js'
import type { Storage, VolumeChoice } from './storage.js'

export const bindTimeoutMs = 600_000 // Upstream's bindTimeoutSeconds.
const lookMs = 20

/** Starts the bindings and waits until they are complete. Returns an error message, or undefined on success. */
export function* bindVolumes(
  client: ApiClient,
  storage: Storage,
  { bind, provision }: VolumeChoice,
  nodeName: string,
  nowMs: () => number
): Flow<string | undefined> {
  const waitsFor: PersistentVolumeClaim[] = []
  for (const { volume, claim } of bind) {
    const { apiVersion, kind, metadata } = claim
    const { namespace = '', name = '', uid = '', resourceVersion = '' } = metadata
    const marks = { ...volume.metadata.annotations, [annotations.boundByController]: 'yes' }
    const claimRef = { apiVersion, kind, namespace, name, uid, resourceVersion }
    const bound = { ...volume, metadata: { ...volume.metadata, annotations: marks }, spec: { ...volume.spec, claimRef } }
    const written = yield* client.update(resources.persistentVolumes, bound)
    if (!written.ok) return written.error.message
    waitsFor.push(claim)
  }
  for (const claim of provision) {
    const marks = { ...claim.metadata.annotations, [annotations.selectedNode]: nodeName }
    const written = yield* client.update(resources.persistentVolumeClaims, {
      ...claim,
      metadata: { ...claim.metadata, annotations: marks }
    })
    if (!written.ok) return written.error.message
    waitsFor.push(written.value)
  }
  return yield* wait(storage, waitsFor, provision, nodeName, nowMs)
}

function* wait(
  storage: Storage,
  claims: readonly PersistentVolumeClaim[],
  provision: readonly PersistentVolumeClaim[],
  nodeName: string,
  nowMs: () => number
): Flow<string | undefined> {
  const made = new Set(provision.map(keyOf))
  // The claims that were seen with the selected-node annotation. If it is removed later, provisioning has failed.
  const chosen = new Set<string>()
  for (const untilMs = nowMs() + bindTimeoutMs; nowMs() < untilMs; ) {
    let left = 0
    for (const claim of claims) {
      const key = keyOf(claim)
      const now = storage.claims.get(key)
      if (now === undefined || now.metadata.uid !== claim.metadata.uid)
        return `binding volumes: persistentvolumeclaim "${claim.metadata.name}" not found`
      if (now.metadata.annotations?.[annotations.selectedNode] === nodeName) chosen.add(key)
      else if (made.has(key) && chosen.has(key)) return `binding volumes: provisioning failed for PVC "${claim.metadata.name}"`
      if (!isFullyBound(now)) left++
    }
    if (left === 0) return undefined
    yield* sleep('real', lookMs)
  }
  return 'binding volumes: context deadline exceeded'
}
