// Decides the next step for one PersistentVolumeClaim. This is a pure version of upstream's `syncClaim`
// (pkg/controller/volume/persistentvolume).

import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../kinds/index.js'
import { annotations, classNameOf, isDelayed, isFor, markedDefault, matchingVolume, unfitness } from '../../volumes/index.js'

export interface Storage {
  readonly volumes: ReadonlyMap<string, PersistentVolume>
  readonly classes: ReadonlyMap<string, StorageClass>
  /** The names of the unscheduled pods that use the claim. */
  readonly waitingPods: readonly string[]
}

export interface Note {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly message: string
}

export type ClaimPlan =
  | { readonly step: 'bind'; readonly volume: PersistentVolume }
  | { readonly step: 'provision'; readonly by: string; readonly note: Note | undefined }
  | { readonly step: 'class'; readonly name: string } // Assigns the default class to a claim that was created before there was one.
  | { readonly step: 'wait' | 'lose'; readonly note?: Note }

const hasNote = (type: Note['type'], reason: string, message: string): { readonly note: Note } => ({ note: { type, reason, message } })

export function planClaim(claim: PersistentVolumeClaim, storage: Storage, provisioners: ReadonlySet<string>): ClaimPlan {
  if (claim.metadata.annotations?.[annotations.bindCompleted] !== undefined) return planBound(claim, storage)
  return (claim.spec.volumeName ?? '') === '' ? planFree(claim, storage, provisioners) : planAsked(claim, storage)
}

function planBound(claim: PersistentVolumeClaim, { volumes }: Storage): ClaimPlan {
  const { volumeName = '' } = claim.spec
  const lost = (reason: string, message: string): ClaimPlan => ({ step: 'lose', ...hasNote('Warning', reason, message) })
  if (volumeName === '') return lost('ClaimLost', 'Bound claim has lost reference to PersistentVolume. Data on the volume is lost!')
  const volume = volumes.get(volumeName)
  if (volume === undefined) return lost('ClaimLost', 'Bound claim has lost its PersistentVolume. Data on the volume is lost!')
  const { claimRef } = volume.spec
  if (claimRef === undefined || claimRef.uid === claim.metadata.uid) return { step: 'bind', volume }
  return lost('ClaimMisbound', 'Two claims are bound to the same volume, this one is bound incorrectly')
}

/** Plans for a claim that requests a specific volume by name. */
function planAsked(claim: PersistentVolumeClaim, { volumes }: Storage): ClaimPlan {
  const volume = volumes.get(claim.spec.volumeName ?? '')
  if (volume === undefined) return { step: 'wait' }
  if (isFor(volume, claim)) return { step: 'bind', volume }
  const name = JSON.stringify(volume.metadata.name)
  if (volume.spec.claimRef !== undefined) {
    return { step: 'wait', ...hasNote('Warning', 'FailedBinding', `volume ${name} already bound to a different claim.`) }
  }
  const fault = unfitness(volume, claim)
  if (fault === undefined) return { step: 'bind', volume }
  return { step: 'wait', ...hasNote('Warning', 'VolumeMismatch', `Cannot bind to requested volume ${name}: ${fault}`) }
}

function planFree(claim: PersistentVolumeClaim, storage: Storage, provisioners: ReadonlySet<string>): ClaimPlan {
  const { classes, waitingPods } = storage
  const name = classNameOf(claim)
  const itsClass = classes.get(name)
  const onlyKept = isDelayed(itsClass)
  const volume = matchingVolume({ claim, volumes: storage.volumes.values(), onlyKept })
  if (volume !== undefined) return { step: 'bind', volume }
  const usual = claim.spec.storageClassName === undefined && name === '' ? markedDefault(classes.values())?.metadata.name : undefined
  if (usual !== undefined) return { step: 'class', name: usual }
  if (onlyKept && claim.metadata.annotations?.[annotations.selectedNode] === undefined) {
    if (waitingPods.length === 0) {
      return { step: 'wait', ...hasNote('Normal', 'WaitForFirstConsumer', 'waiting for first consumer to be created before binding') }
    }
    const pods = `${waitingPods.length === 1 ? 'pod' : 'pods'} ${waitingPods.join(',')}`
    return { step: 'wait', ...hasNote('Normal', 'WaitForPodScheduled', `waiting for ${pods} to be scheduled`) }
  }
  if (name !== '') return planProvision(name, itsClass, provisioners)
  const none = 'no persistent volumes available for this claim and no storage class is set'
  return { step: 'wait', ...hasNote('Normal', 'FailedBinding', none) }
}

const noProvisioner = 'kubernetes.io/no-provisioner'

function planProvision(name: string, itsClass: StorageClass | undefined, provisioners: ReadonlySet<string>): ClaimPlan {
  const failed = (message: string): ClaimPlan => ({ step: 'wait', ...hasNote('Warning', 'ProvisioningFailed', message) })
  if (itsClass === undefined) return failed(`storageclass.storage.k8s.io ${JSON.stringify(name)} not found`)
  const { provisioner: by } = itsClass
  if (by === noProvisioner) return failed('no volume plugin matched name: kubernetes.io/no-provisioner')
  if (provisioners.has(by)) return { step: 'provision', by, note: undefined }
  const message =
    `Waiting for a volume to be created either by the external provisioner '${by}' or manually by the system administrator. ` +
    'If volume creation is delayed, please verify that the provisioner is running and correctly registered.'
  return { step: 'provision', by, ...hasNote('Normal', 'ExternalProvisioning', message) }
}
