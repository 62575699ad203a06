// Defines the CSIDriver kind, which declares the capabilities of a CSI driver and the information that it needs from
// the kubelet.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  type FieldError,
  nameColumn,
  semanticEqual
} from '../../object/index.js'
import { defineKind, specChanged } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'

export interface CSIDriver extends ApiObject {
  spec: CSIDriverSpec
}

export interface CSIDriverSpec {
  attachRequired?: boolean
  fsGroupPolicy?: string // File, None, ReadWriteOnceWithFSType
  nodeAllocatableUpdatePeriodSeconds?: number
  podInfoOnMount?: boolean
  preventPodSchedulingIfMissing?: boolean
  requiresRepublish?: boolean
  seLinuxMount?: boolean
  serviceAccountTokenInSecrets?: boolean
  storageCapacity?: boolean
  tokenRequests?: { audience?: string; expirationSeconds?: number }[]
  volumeLifecycleModes?: string[] // Ephemeral, Persistent
}

export const csiDriverKind: Kind<CSIDriver> = defineKind<CSIDriver>({
  ...names.csiDrivers,
  returnsDeletedObject: true,
  allowUnconditionalUpdate: false,
  defaults: (driver, gates) => {
    driver.spec ??= {}
    const { spec } = driver
    spec.attachRequired ??= true
    spec.podInfoOnMount ??= false
    spec.storageCapacity ??= false
    spec.fsGroupPolicy ??= 'ReadWriteOnceWithFSType'
    if ((spec.volumeLifecycleModes ?? []).length === 0) spec.volumeLifecycleModes = ['Persistent']
    spec.requiresRepublish ??= false
    spec.seLinuxMount ??= false
    if (gates?.has('VolumeLimitScaling')) defaultScheduling(driver)
  },
  overridesForGates: gates => (gates.has('VolumeLimitScaling') ? { storedDefaults: defaultScheduling } : {}),
  prepareForUpdate: (driver, old) => {
    // As in upstream, a new CSIDriver has no generation, and counting starts with the first change.
    if (specChanged(driver, old)) driver.metadata.generation = (old.metadata.generation ?? 0) + 1
  },
  validate: validateDriver,
  validateUpdate: ({ spec }, { spec: old }) => {
    const validator = new FieldValidator('spec')
    // The misspelled path is upstream's.
    checkImmutable(validator, 'attachedRequired', spec.attachRequired, old.attachRequired)
    checkImmutable(validator, 'volumeLifecycleModes', spec.volumeLifecycleModes, old.volumeLifecycleModes)
    return validator.errors
  },
  warnings: ({ spec }, old, gates) => {
    const isUnset = gates?.has('CSIServiceAccountTokenSecrets') && spec.serviceAccountTokenInSecrets === undefined
    return isUnset && spec.tokenRequests?.length && !semanticEqual(spec.tokenRequests, old?.spec.tokenRequests)
      ? [tokenWarning]
      : []
  },
  columns: [
    nameColumn,
    column('AttachRequired', 'Whether volumes are attached to a node before they are mounted.', 'boolean'),
    column('PodInfoOnMount', 'Whether it is told of the pod.', 'boolean'),
    column('StorageCapacity', 'Whether it says how much storage is left.', 'boolean'),
    column('TokenRequests', 'The audiences of the tokens it gets.'),
    column('RequiresRepublish', 'Whether volumes are published again and again.', 'boolean'),
    column('Modes', 'Whether its volumes outlive pods.'),
    ageColumn
  ],
  cells: ({ metadata, spec }, nowMs) => [
    metadata.name ?? '',
    spec.attachRequired ?? true,
    spec.podInfoOnMount ?? false,
    spec.storageCapacity ?? false,
    spec.tokenRequests?.map(({ audience = '' }) => audience).join(',') ?? '<unset>',
    spec.requiresRepublish ?? false,
    spec.volumeLifecycleModes?.join(',') || '<none>',
    age(metadata.creationTimestamp, nowMs)
  ]
})

function defaultScheduling({ spec }: CSIDriver): void {
  spec.preventPodSchedulingIfMissing ??= false
}

const tokenWarning =
  'spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible logging of tokens in volume attributes'

const groupPolicies = ['File', 'None', 'ReadWriteOnceWithFSType']
const lifecycleModes = ['Persistent', 'Ephemeral']
const updateSecondsMin = 10
const tokenSecondsMin = 600
const tokenSecondsMax = 2 ** 32

function validateDriver({ spec }: CSIDriver): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  validator.oneOfIfSet('fsGroupPolicy', spec.fsGroupPolicy, groupPolicies)
  const audiences = new Set<string>()
  validator.each('tokenRequests', spec.tokenRequests, (_validator, { audience = '', expirationSeconds: seconds }) => {
    if (audiences.has(audience)) return validator.duplicate('audience', audience)
    audiences.add(audience)
    if (seconds === undefined) return
    if (seconds < tokenSecondsMin)
      validator.invalid('expirationSeconds', seconds, 'may not specify a duration less than 10 minutes')
    if (seconds > tokenSecondsMax)
      validator.invalid('expirationSeconds', seconds, 'may not specify a duration larger than 2^32 seconds')
  })
  for (const mode of spec.volumeLifecycleModes ?? []) {
    if (!lifecycleModes.includes(mode)) validator.notSupported('volumeLifecycleModes', mode, lifecycleModes)
  }
  const { nodeAllocatableUpdatePeriodSeconds: period = updateSecondsMin, serviceAccountTokenInSecrets: inSecrets } =
    spec
  if (period < updateSecondsMin)
    validator.invalid(
      'nodeAllocatableUpdatePeriodSeconds',
      period,
      `must be greater than or equal to ${updateSecondsMin} seconds`
    )
  if (inSecrets !== undefined && audiences.size === 0)
    validator.invalid(
      'serviceAccountTokenInSecrets',
      inSecrets,
      'serviceAccountTokenInSecrets is set but no tokenRequests are specified'
    )
  return validator.errors
}
