// Validates the claims of a pod, which are the volume claims of ephemeral volumes and the resource claims of Dynamic
// Resource Allocation.

import {
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  formatQuantity,
  type LabelSelector,
  labelName,
  parseQuantity
} from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'
import type { PodSpec } from '../pod-spec-interfaces.js'

const accessModes = ['ReadOnlyMany', 'ReadWriteMany', 'ReadWriteOnce', 'ReadWriteOncePod']
export const volumeModes = ['Block', 'Filesystem']
const exclusiveMode = 'ReadWriteOncePod'

interface ClaimSpec {
  readonly accessModes?: readonly string[]
  readonly selector?: LabelSelector
  readonly resources?: { readonly requests?: Readonly<Record<string, string>> }
  readonly storageClassName?: string
  readonly volumeMode?: string
  readonly volumeAttributesClassName?: string
  readonly dataSource?: DataSource
  readonly dataSourceRef?: DataSource
}

export interface DataSource {
  readonly apiGroup?: string
  readonly kind?: string
  readonly name?: string
  readonly namespace?: string
}

/** Validates the spec of a PersistentVolumeClaim. */
export function checkClaimSpec(validator: FieldValidator, input: object): void {
  const spec = input as ClaimSpec
  const modes = spec.accessModes ?? []
  if (modes.length === 0) validator.required('accessModes', 'at least 1 access mode is required')
  validator.labelSelector('selector', spec.selector)
  checkAccessModes(validator, modes)
  const storage = spec.resources?.requests?.storage
  if (storage === undefined) validator.required('resources[storage]')
  else {
    const parsed = parseQuantity(storage)
    if (!parsed.ok) validator.invalid('resources[storage]', storage, parsed.fault)
    else if (parsed.quantity.nano <= 0n) {
      validator.invalid('resources[storage]', formatQuantity(parsed.quantity), 'must be greater than zero')
    }
  }
  validator.matchIfSet('storageClassName', spec.storageClassName, dns1123SubdomainErrors)
  validator.oneOfIfSet('volumeMode', spec.volumeMode, volumeModes)
  validator.within('dataSource', spec.dataSource, checkDataSource)
  validator.within('dataSourceRef', spec.dataSourceRef, checkDataSource)
  if (spec.dataSource !== undefined && spec.dataSourceRef !== undefined)
    checkSameSource(validator, spec.dataSource, spec.dataSourceRef)
  validator.matchIfSet('volumeAttributesClassName', spec.volumeAttributesClassName, dns1123SubdomainErrors)
}

export function checkAccessModes(validator: FieldValidator, modes: readonly string[]): void {
  for (const mode of modes) if (!accessModes.includes(mode)) validator.notSupported('accessModes', mode, accessModes)
  if (modes.includes(exclusiveMode) && modes.some(mode => mode !== exclusiveMode && accessModes.includes(mode))) {
    validator.forbidden('accessModes', 'may not use ReadWriteOncePod with other access modes')
  }
}

/**
 * `dataSource` and its more general successor `dataSourceRef` must agree. Upstream passes a path as the invalid value,
 * which prints as `{}`.
 */
function checkSameSource(validator: FieldValidator, source: DataSource, reference: DataSource): void {
  if (reference.namespace)
    return validator.invalid('', {}, 'may not be specified when dataSourceRef.namespace is specified')
  const isSame =
    source.apiGroup === reference.apiGroup && source.kind === reference.kind && source.name === reference.name
  if (!isSame) validator.invalid('', {}, 'must match dataSourceRef')
}

function checkDataSource(validator: FieldValidator, { name, kind, apiGroup = '', namespace }: DataSource): void {
  validator.requireNonEmpty('name', name)
  validator.requireNonEmpty('kind', kind)
  if (apiGroup === '' && kind !== 'PersistentVolumeClaim') {
    validator.invalid('', kind ?? '', "must be 'PersistentVolumeClaim' when referencing the default apiGroup")
  }
  validator.matchIfSet('apiGroup', apiGroup, dns1123SubdomainErrors)
  if (namespace) for (const message of labelName(namespace, false)) validator.invalid('namespace', namespace, message)
}

/** Each entry must refer to either an existing ResourceClaim or a template. Returns the names of the entries. */
export function checkResourceClaims(
  validator: FieldValidator,
  claims: PodSpec['resourceClaims']
): ReadonlySet<string> | undefined {
  if (claims === undefined) return undefined
  const names = new Set<string>()
  validator.each('resourceClaims', claims, (_validator, claim) => {
    const { name = '', resourceClaimName, resourceClaimTemplateName } = claim
    if (name === '') validator.required('name')
    else if (names.has(name)) validator.duplicate('name', name)
    else validator.match('name', name, dns1123LabelErrors)
    if (name !== '') names.add(name)
    // Upstream's error messages print its internal type, with Go field names.
    const displayed = {
      Name: name,
      ResourceClaimName: resourceClaimName ?? null,
      ResourceClaimTemplateName: resourceClaimTemplateName ?? null
    }
    if (resourceClaimName !== undefined && resourceClaimTemplateName !== undefined) {
      validator.invalid(
        '',
        displayed,
        'at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified'
      )
    } else if (resourceClaimName === undefined && resourceClaimTemplateName === undefined) {
      validator.invalid('', displayed, 'must specify one of: `resourceClaimName`, `resourceClaimTemplateName`')
    }
    if (resourceClaimName !== undefined) validator.match('resourceClaimName', resourceClaimName, dns1123SubdomainErrors)
    if (resourceClaimTemplateName !== undefined)
      validator.match('resourceClaimTemplateName', resourceClaimTemplateName, dns1123SubdomainErrors)
  })
  return names
}
