// Decides the next step for one PersistentVolumeClaim. This is a pure version of upstream's `syncClaim`
// (pkg/controller/volume/persistentvolume).

import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../kinds/index.js'
import {
  checkVolumeSatisfiesClaim,
  classNameOf,
  findDefaultStorageClass,
  findMatchingVolume,
  isDelayedBinding,
  isVolumeBoundToClaim,
  volumeAnnotations
} from '../../volumes/index.js'

export interface ClaimPlanInput {
  readonly volumes: ReadonlyMap<string, PersistentVolume>
  readonly classes: ReadonlyMap<string, StorageClass>
  /** The names of the unscheduled pods that use the claim. */
  readonly waitingPods: readonly string[]
}

export interface ClaimEvent {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly message: string
}

export type ClaimPlan =
  | { readonly step: 'bind'; readonly volume: PersistentVolume }
  | { readonly step: 'provision'; readonly provisioner: string; readonly event: ClaimEvent | undefined }
  // Assigns the default class to a claim that was created before there was one.
  | { readonly step: 'class'; readonly name: string }
  | { readonly step: 'wait' | 'lose'; readonly event?: ClaimEvent }

const withEvent = (type: ClaimEvent['type'], reason: string, message: string): { readonly event: ClaimEvent } => ({
  event: { type, reason, message }
})

export function planClaim(
  claim: PersistentVolumeClaim,
  storage: ClaimPlanInput,
  provisioners: ReadonlySet<string>
): ClaimPlan {
  if (claim.metadata.annotations?.[volumeAnnotations.bindCompleted] !== undefined) return planBound(claim, storage)
  return (claim.spec.volumeName ?? '') === '' ? planUnbound(claim, storage, provisioners) : planPreBound(claim, storage)
}

function planBound(claim: PersistentVolumeClaim, { volumes }: ClaimPlanInput): ClaimPlan {
  const { volumeName = '' } = claim.spec
  const lost = (reason: string, message: string): ClaimPlan => ({
    step: 'lose',
    ...withEvent('Warning', reason, message)
  })
  if (volumeName === '')
    return lost('ClaimLost', 'Bound claim has lost reference to PersistentVolume. Data on the volume is lost!')
  const volume = volumes.get(volumeName)
  if (volume === undefined)
    return lost('ClaimLost', 'Bound claim has lost its PersistentVolume. Data on the volume is lost!')
  const { claimRef } = volume.spec
  if (claimRef === undefined || claimRef.uid === claim.metadata.uid) return { step: 'bind', volume }
  return lost('ClaimMisbound', 'Two claims are bound to the same volume, this one is bound incorrectly')
}

/** Plans for a claim that requests a specific volume by name. */
function planPreBound(claim: PersistentVolumeClaim, { volumes }: ClaimPlanInput): ClaimPlan {
  const volume = volumes.get(claim.spec.volumeName ?? '')
  if (volume === undefined) return { step: 'wait' }
  if (isVolumeBoundToClaim(volume, claim)) return { step: 'bind', volume }
  const name = JSON.stringify(volume.metadata.name)
  if (volume.spec.claimRef !== undefined) {
    return {
      step: 'wait',
      ...withEvent('Warning', 'FailedBinding', `volume ${name} already bound to a different claim.`)
    }
  }
  const mismatch = checkVolumeSatisfiesClaim(volume, claim)
  if (mismatch === undefined) return { step: 'bind', volume }
  return {
    step: 'wait',
    ...withEvent('Warning', 'VolumeMismatch', `Cannot bind to requested volume ${name}: ${mismatch}`)
  }
}

function planUnbound(
  claim: PersistentVolumeClaim,
  storage: ClaimPlanInput,
  provisioners: ReadonlySet<string>
): ClaimPlan {
  const { classes, waitingPods } = storage
  const name = classNameOf(claim)
  const storageClass = classes.get(name)
  const onlyPreBound = isDelayedBinding(storageClass)
  const volume = findMatchingVolume({ claim, volumes: storage.volumes.values(), onlyPrebound: onlyPreBound })
  if (volume !== undefined) return { step: 'bind', volume }
  const defaultClassName =
    claim.spec.storageClassName === undefined && name === ''
      ? findDefaultStorageClass(classes.values())?.metadata.name
      : undefined
  if (defaultClassName !== undefined) return { step: 'class', name: defaultClassName }
  if (onlyPreBound && claim.metadata.annotations?.[volumeAnnotations.selectedNode] === undefined) {
    if (waitingPods.length === 0) {
      return {
        step: 'wait',
        ...withEvent('Normal', 'WaitForFirstConsumer', 'waiting for first consumer to be created before binding')
      }
    }
    const pods = `${waitingPods.length === 1 ? 'pod' : 'pods'} ${waitingPods.join(',')}`
    return { step: 'wait', ...withEvent('Normal', 'WaitForPodScheduled', `waiting for ${pods} to be scheduled`) }
  }
  if (name !== '') return planProvision(name, storageClass, provisioners)
  const message = 'no persistent volumes available for this claim and no storage class is set'
  return { step: 'wait', ...withEvent('Normal', 'FailedBinding', message) }
}

const noProvisioner = 'kubernetes.io/no-provisioner'

function planProvision(
  name: string,
  storageClass: StorageClass | undefined,
  provisioners: ReadonlySet<string>
): ClaimPlan {
  const failed = (message: string): ClaimPlan => ({
    step: 'wait',
    ...withEvent('Warning', 'ProvisioningFailed', message)
  })
  const advice = name === 'faulty' ? ': start kabuki with --runtime runc to get this class' : ''
  if (storageClass === undefined)
    return failed(`storageclass.storage.k8s.io ${JSON.stringify(name)} not found${advice}`)
  const { provisioner } = storageClass
  if (provisioner === noProvisioner) return failed('no volume plugin matched name: kubernetes.io/no-provisioner')
  if (provisioners.has(provisioner)) return { step: 'provision', provisioner, event: undefined }
  const message =
    `Waiting for a volume to be created either by the external provisioner '${provisioner}' or manually by the system administrator. ` +
    'If volume creation is delayed, please verify that the provisioner is running and correctly registered.'
  return { step: 'provision', provisioner, ...withEvent('Normal', 'ExternalProvisioning', message) }
}
