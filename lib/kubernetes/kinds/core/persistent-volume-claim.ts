// Defines the PersistentVolumeClaim kind, which is a request for storage that a PersistentVolume satisfies.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  compareQuantities,
  type FieldError,
  formatQuantity,
  type LabelSelector,
  nameColumn,
  parseQuantity,
  type Quantity,
  qualifiedNameErrors,
  semanticEqual,
  wideColumn
} from '../../object/index.js'
import { defineKind, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'
import { WarningCollector } from '../warnings.js'
import { roundResources } from './pod-defaults.js'
import type { ResourceList, ResourceRequirements } from './pod-spec-interfaces.js'
import { isNativeResource } from './pod-spec-validation/resources.js'
import { checkClaimSpec, type DataSource } from './pod-spec-validation/volume-and-resource-claims.js'
import { warnOfFractionalBytes } from './pod-warnings.js'

export interface PersistentVolumeClaim extends ApiObject {
  spec: PersistentVolumeClaimSpec
  status?: PersistentVolumeClaimStatus
}

export interface PersistentVolumeClaimSpec {
  accessModes?: string[] // ReadOnlyMany, ReadWriteMany, ReadWriteOnce, ReadWriteOncePod
  dataSource?: DataSource
  dataSourceRef?: DataSource
  resources?: ResourceRequirements
  selector?: LabelSelector
  storageClassName?: string
  volumeAttributesClassName?: string
  volumeMode?: string // Block, Filesystem
  volumeName?: string
}

export interface PersistentVolumeClaimStatus {
  accessModes?: string[]
  allocatedResourceStatuses?: Record<string, string>
  allocatedResources?: ResourceList
  capacity?: ResourceList
  conditions?: Condition[]
  currentVolumeAttributesClassName?: string
  modifyVolumeStatus?: { status: string; targetVolumeAttributesClassName?: string }
  phase?: string // Bound, Lost, Pending
}

export const persistentVolumeClaimKind: Kind<PersistentVolumeClaim> = defineKind<PersistentVolumeClaim>({
  ...names.persistentVolumeClaims,
  returnsDeletedObject: true,
  subresources: [statusSubresource('PersistentVolumeClaim')],
  defaults: defaultClaim,
  prepareForCreate: claim => {
    claim.status = { phase: 'Pending' }
    normalizeDataSources(claim.spec, undefined)
  },
  prepareForUpdate: (claim, old) => {
    claim.status = old.status ?? { phase: 'Pending' }
    normalizeDataSources(claim.spec, old.spec)
  },
  validate: claim => {
    const validator = new FieldValidator('spec')
    checkClaimSpec(validator, claim.spec)
    return validator.errors
  },
  validateUpdate: validateClaimUpdate,
  validateStatusUpdate: validateClaimStatus,
  warnings: claimWarnings,
  columns: [
    nameColumn,
    column('Status', 'Whether a volume was found.'),
    column('Volume', 'The PersistentVolume that meets the claim.'),
    column('Capacity', 'What that volume holds.'),
    column('Access Modes', 'How that volume can be mounted.'),
    column('StorageClass', 'StorageClass of the pvc'),
    column('VolumeAttributesClass', 'VolumeAttributesClass of the pvc'),
    ageColumn,
    wideColumn('VolumeMode', 'Whether it is mounted as a file system or used as a device.')
  ],
  cells: ({ metadata, spec, status = {} }, nowMs) => [
    metadata.name ?? '',
    metadata.deletionTimestamp === undefined ? (status.phase ?? '') : 'Terminating',
    spec.volumeName ?? '',
    spec.volumeName ? (status.capacity?.storage ?? '0') : '',
    spec.volumeName ? formatAccessModes(status.accessModes) : '',
    storageClassNameOf(metadata.annotations, spec.storageClassName),
    spec.volumeAttributesClassName ?? '<unset>',
    age(metadata.creationTimestamp, nowMs),
    spec.volumeMode ?? '<unset>'
  ]
})

/** These defaults also apply to the claim templates of a StatefulSet. */
export function defaultClaim(claim: PersistentVolumeClaim): void {
  claim.spec ??= {}
  claim.status ??= {}
  const { spec, status } = claim
  spec.volumeMode ??= 'Filesystem'
  spec.resources ??= {}
  status.phase ||= 'Pending'
  for (const list of [spec.resources.limits, spec.resources.requests, status.capacity, status.allocatedResources]) {
    if (list !== undefined) roundResources(list)
  }
}

const shortModes: readonly (readonly [mode: string, shown: string])[] = [
  ['ReadWriteOnce', 'RWO'],
  ['ReadOnlyMany', 'ROX'],
  ['ReadWriteMany', 'RWX'],
  ['ReadWriteOncePod', 'RWOP']
]

export const formatAccessModes = (modes: readonly string[] = []): string =>
  shortModes.flatMap(([mode, abbreviation]) => (modes.includes(mode) ? [abbreviation] : [])).join(',')

const classAnnotation = 'volume.beta.kubernetes.io/storage-class'

/** The deprecated annotation takes precedence over the field. */
export const storageClassNameOf = (
  annotations: Readonly<Record<string, string>> | undefined,
  name: string | undefined
): string => annotations?.[classAnnotation] ?? name ?? ''

/**
 * Keeps `dataSource` and `dataSourceRef` in sync. A newly set `dataSource` that is neither a claim nor a snapshot is
 * silently dropped, unless `dataSourceRef` is also set (pkg/api/persistentvolumeclaim, KEP 1495). New cross-namespace
 * sources are dropped because their feature gate is off.
 */
function normalizeDataSources(spec: PersistentVolumeClaimSpec, old: PersistentVolumeClaimSpec | undefined): void {
  if (spec.dataSourceRef?.namespace && old?.dataSourceRef === undefined) delete spec.dataSourceRef
  delete spec.resources?.claims
  const { dataSource: source, dataSourceRef: reference } = spec
  const hadSource = old?.dataSource !== undefined || old?.dataSourceRef !== undefined
  if (!hadSource && reference === undefined && source !== undefined && !isClaimOrSnapshot(source))
    delete spec.dataSource
  if (spec.dataSource !== undefined) spec.dataSourceRef ??= { ...spec.dataSource }
  else if (reference !== undefined && !reference.namespace) spec.dataSource = { ...reference }
}

function isClaimOrSnapshot({ apiGroup = '', kind }: DataSource): boolean {
  if (apiGroup === '') return kind === 'PersistentVolumeClaim'
  return apiGroup === 'snapshot.storage.k8s.io' && kind === 'VolumeSnapshot'
}

// Updates -----------------------------------------------------------------------------------------

const zero: Quantity = { nano: 0n, format: 'DecimalSI' }

function storageQuantityOf(list: ResourceList | undefined): Quantity {
  const parsed = parseQuantity(list?.storage ?? '')
  return parsed.ok ? parsed.quantity : zero
}

function validateClaimUpdate(claim: PersistentVolumeClaim, old: PersistentVolumeClaim): readonly FieldError[] {
  const validator = new FieldValidator()
  const annotation = (object: PersistentVolumeClaim): string => object.metadata.annotations?.[classAnnotation] ?? ''
  const isMoved = annotation(claim) === '' && claim.spec.storageClassName === annotation(old)
  if (annotation(claim) !== annotation(old) && !isMoved) {
    validator.invalid(`metadata.annotations.${classAnnotation}`, annotation(claim), 'field is immutable')
  }
  const changes = changedFields(claim, old)
  if (changes.length > 0) {
    const detail =
      'spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims'
    validator.forbidden('spec', [detail, ...changes].join('\n'))
  }
  const size = storageQuantityOf(claim.spec.resources?.requests)
  const isLess = compareQuantities(size, storageQuantityOf(old.spec.resources?.requests)) < 0
  if (isLess && compareQuantities(size, storageQuantityOf(old.status?.capacity)) <= 0) {
    validator.forbidden('spec.resources.requests.storage', 'field can not be less than status.capacity')
  }
  checkImmutable(validator, 'volumeMode', claim.spec.volumeMode, old.spec.volumeMode)
  const { volumeAttributesClassName: attributes } = claim.spec
  if (
    old.status?.currentVolumeAttributesClassName !== undefined &&
    !attributes &&
    attributes !== old.spec.volumeAttributesClassName
  ) {
    const to = attributes === undefined ? 'nil' : 'empty string'
    const detail = `update to ${to} is forbidden when status.currentVolumeAttributesClassName is not nil`
    validator.forbidden('spec.volumeAttributesClassName', detail)
  }
  return validator.errors
}

/** Returns a diff of the immutable fields that have changed, with one line for each old and new value. */
function changedFields(
  { spec, status }: PersistentVolumeClaim,
  { spec: old, metadata }: PersistentVolumeClaim
): string[] {
  const isBound = status?.phase === 'Bound'
  const after: PersistentVolumeClaimSpec = { ...spec }
  const before: PersistentVolumeClaimSpec = { ...old }
  if (!old.volumeName) for (const copy of [after, before]) delete copy.volumeName
  const oldClass = metadata.annotations?.[classAnnotation]
  if (old.storageClassName === undefined && (oldClass === undefined || oldClass === spec.storageClassName))
    delete after.storageClassName
  if (isBound) {
    for (const copy of [after, before]) {
      delete copy.volumeAttributesClassName
      copy.resources = { ...copy.resources, requests: { ...copy.resources?.requests, storage: '0' } }
    }
  }
  const fields = [...new Set([...Object.keys(before), ...Object.keys(after)])] as (keyof PersistentVolumeClaimSpec)[]
  return fields.sort().flatMap(name => {
    if (semanticEqual(before[name], after[name])) return []
    const line = (sign: string, value: unknown): string[] =>
      value === undefined ? [] : [`${sign} ${name}: ${JSON.stringify(value)}`]
    return [...line('-', before[name]), ...line('+', after[name])]
  })
}

const resizeStates = [
  'ControllerResizeInProgress',
  'ControllerResizeInfeasible',
  'NodeResizeInProgress',
  'NodeResizeInfeasible',
  'NodeResizePending'
]

function validateClaimStatus({ status = {} }: PersistentVolumeClaim): readonly FieldError[] {
  const validator = new FieldValidator('status')
  for (const [name, text] of Object.entries(status.capacity ?? {})) checkAmount(validator, `capacity[${name}]`, text)
  for (const [name, state] of Object.entries(status.allocatedResourceStatuses ?? {})) {
    checkResourceKey(validator, 'allocatedResourceStatuses', name)
    if (!resizeStates.includes(state)) validator.notSupported('allocatedResourceStatuses', name, resizeStates)
  }
  for (const [name, text] of Object.entries(status.allocatedResources ?? {})) {
    checkResourceKey(validator, 'allocatedResources', name)
    checkAmount(validator, `allocatedResources[${name}]`, text)
  }
  return validator.errors
}

function checkAmount(validator: FieldValidator, name: string, text: string): void {
  const parsed = parseQuantity(text)
  if (parsed.ok && parsed.quantity.nano >= 0n) return
  validator.invalid(name, parsed.ok ? formatQuantity(parsed.quantity) : text, 'must be a valid resource quantity')
}

/** `storage` is the only native resource that a claim's allocated resources may name. */
function checkResourceKey(validator: FieldValidator, list: string, name: string): void {
  if (qualifiedNameErrors(name).length > 0) validator.match(list, name, qualifiedNameErrors)
  else if (isNativeResource(name) && name !== 'storage') validator.notSupported(list, name, ['storage'])
}

// Warnings ----------------------------------------------------------------------------------------

function claimWarnings({ metadata, spec }: PersistentVolumeClaim): readonly string[] {
  const warnings = new WarningCollector()
  warnOfClassAnnotation(warnings, metadata.annotations)
  warnings.within('spec', spec, warnOfClaimSpec)
  return warnings.messages
}

export function warnOfClassAnnotation(
  warnings: WarningCollector,
  annotations: Readonly<Record<string, string>> | undefined
): void {
  if (annotations?.[classAnnotation] === undefined) return
  warnings.warn(
    `metadata.annotations[${classAnnotation}]`,
    'deprecated since v1.8; use "storageClassName" attribute instead'
  )
}

/** The collector must already be positioned at the spec. */
export function warnOfClaimSpec(warnings: WarningCollector, { resources }: PersistentVolumeClaimSpec): void {
  warnOfFractionalBytes(warnings, 'resources.requests[storage]', resources?.requests?.storage)
  warnOfFractionalBytes(warnings, 'resources.limits[storage]', resources?.limits?.storage)
}
