// Creates the PersistentVolumeClaims for the `ephemeral` volumes of pods. Each claim is owned by its pod and is deleted
// with it.

import type { Flow } from '../../../runtime/actor/index.js'
import { type EventRecorder, resources } from '../../client/index.js'
import type { PersistentVolumeClaim, Pod, Volume } from '../../kinds/index.js'
import { objectKey } from '../../object/index.js'
import { claimNameOf, isClaimOwnedBy } from '../../volumes/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'

const hasEphemeralVolume = ({ spec }: Pod): boolean =>
  spec.volumes?.some(({ ephemeral }) => ephemeral !== undefined) === true

export const ephemeralVolumeController: ControllerDefinition = {
  name: 'ephemeral-volume-controller',
  queueName: 'ephemeral_volume',
  startTriggers: [{ resource: resources.pods, filter: hasEphemeralVolume }],
  start: scope => new EphemeralVolumeController(scope)
}

class EphemeralVolumeController {
  readonly #scope: ControllerScope
  readonly #recorder: EventRecorder
  readonly #pods
  readonly #claims

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#recorder = scope.recorder('ephemeral_volume')
    const queue = scope.loop({
      workers: scope.options.concurrentEphemeralvolumeSyncs,
      reconcile: key => this.#reconcile(key)
    })
    this.#pods = scope.informer({ resource: resources.pods })
    this.#claims = scope.informer({ resource: resources.persistentVolumeClaims })
    const enqueue = (pod: Pod): void => {
      if (hasEphemeralVolume(pod)) queue.add(objectKey(pod.metadata))
    }
    this.#pods.addHandler({ add: enqueue })
    this.#claims.addHandler({
      delete: ({ metadata }) => {
        for (const owner of metadata.ownerReferences ?? [])
          if (owner.kind === 'Pod') queue.add(`${metadata.namespace}/${owner.name}`)
      }
    })
  }

  *#reconcile(key: string): Flow<ReconcileResult> {
    const pod = this.#pods.store.get(key)
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return 'done'
    for (const volume of pod.spec.volumes ?? []) {
      if (volume.ephemeral === undefined) continue
      const existing = this.#claims.store.get(`${pod.metadata.namespace}/${claimNameOf(pod, volume)}`)
      if (existing === undefined) {
        const created = yield* this.#scope.client.create(resources.persistentVolumeClaims, buildClaim(pod, volume))
        if (created.ok || created.error.reason === 'AlreadyExists') continue
        const message = `ephemeral volume ${volume.name}: create PVC ${claimNameOf(pod, volume)}: ${created.error.message}`
        this.#recorder.event(pod, 'Warning', 'FailedBinding', message)
        return 'retry'
      }
      if (isClaimOwnedBy(existing, pod)) continue
      const message = `PVC ${existing.metadata.namespace}/${existing.metadata.name} was not created for pod ${key} (pod is not owner)`
      this.#recorder.event(pod, 'Warning', 'FailedBinding', `ephemeral volume ${volume.name}: ${message}`)
      return 'retry'
    }
    return 'done'
  }
}

function buildClaim(pod: Pod, volume: Volume): Omit<PersistentVolumeClaim, 'apiVersion' | 'kind'> {
  const { metadata, spec = {} } = volume.ephemeral?.volumeClaimTemplate ?? {}
  const { name = '', namespace = '', uid = '' } = pod.metadata
  return {
    metadata: {
      name: claimNameOf(pod, volume) ?? '',
      namespace,
      ...(metadata?.annotations !== undefined && { annotations: metadata.annotations }),
      ...(metadata?.labels !== undefined && { labels: metadata.labels }),
      ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid, controller: true, blockOwnerDeletion: true }]
    },
    spec: spec as PersistentVolumeClaim['spec']
  }
}
