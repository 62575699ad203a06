// Says why a volume is released or deleted, and why a claim stays unbound.

import { deletionOf, type Hold, lastChangeOf, nameInSentence, resources } from '../../client/index.js'
import type { PersistentVolume, PersistentVolumeClaim } from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { objectOf, type Why } from '../reasons.js'
import type { ClaimPlan } from './claim-plan.js'

/** Stands for the claim that a volume is bound to. */
export function claimOfVolume({ spec }: PersistentVolume): ApiObject {
  const { namespace = '', name = '', uid = '' } = spec.claimRef ?? {}
  return objectOf(resources.persistentVolumeClaims, { namespace, name, uid })
}

/** `existing` is the claim that has the name in the volume's `claimRef`, if there is one. */
export function explainRelease(volume: PersistentVolume, existing: PersistentVolumeClaim | undefined): Why {
  const claim = claimOfVolume(volume)
  if (existing?.metadata.uid === claim.metadata.uid)
    return { reason: `${nameInSentence(claim)} was bound to another volume` }
  return { reason: `${nameInSentence(claim)} was gone`, causes: [deletionOf(claim)] }
}

export const explainReclaim = (volume: PersistentVolume): Why => ({
  reason: 'it was Released, and its reclaim policy was Delete',
  causes: [lastChangeOf(volume, 'phase')]
})

export function holdOfClaim(claim: PersistentVolumeClaim, plan: ClaimPlan): Hold | undefined {
  if (plan.step === 'bind' || plan.step === 'class') return undefined
  // The local provisioner has no event here, and gives its own reason if it fails.
  if (plan.step === 'provision')
    return plan.event && { text: `waits for the provisioner ${plan.provisioner} to create a volume for {}` }
  if (plan.event === undefined)
    return { text: `cannot bind {}, because PersistentVolume ${claim.spec.volumeName} does not exist` }
  if (plan.event.reason.startsWith('WaitFor'))
    return { text: 'binds {} only when a pod that uses it is scheduled, because its class has WaitForFirstConsumer' }
  return { text: `cannot bind {}: ${plan.event.message}` }
}
