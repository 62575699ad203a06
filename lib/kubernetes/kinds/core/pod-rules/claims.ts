// Validates the claims of a pod, which are the volume claims of ephemeral volumes and the resource claims of Dynamic
// Resource Allocation.

import {
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  formatQuantity,
  type LabelSelector,
  labelName,
  parseQuantity
} from '../../../object/index.js'
import type { Faults } from '../../faults.js'
import type { PodSpec } from '../pod-spec.js'

const accessModes = ['ReadOnlyMany', 'ReadWriteMany', 'ReadWriteOnce', 'ReadWriteOncePod']
export const volumeModes = ['Block', 'Filesystem']
const alone = 'ReadWriteOncePod'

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
export function checkClaimSpec(faults: Faults, given: object): void {
  const spec = given as ClaimSpec
  const modes = spec.accessModes ?? []
  if (modes.length === 0) faults.required('accessModes', 'at least 1 access mode is required')
  faults.labelSelector('selector', spec.selector)
  checkAccessModes(faults, modes)
  const storage = spec.resources?.requests?.storage
  if (storage === undefined) faults.required('resources[storage]')
  else {
    const parsed = parseQuantity(storage)
    if (!parsed.ok) faults.invalid('resources[storage]', storage, parsed.fault)
    else if (parsed.quantity.nano <= 0n) {
      faults.invalid('resources[storage]', formatQuantity(parsed.quantity), 'must be greater than zero')
    }
  }
  faults.matchGiven('storageClassName', spec.storageClassName, dns1123SubdomainFaults)
  faults.oneOfGiven('volumeMode', spec.volumeMode, volumeModes)
  faults.within('dataSource', spec.dataSource, checkDataSource)
  faults.within('dataSourceRef', spec.dataSourceRef, checkDataSource)
  if (spec.dataSource !== undefined && spec.dataSourceRef !== undefined) checkSameSource(faults, spec.dataSource, spec.dataSourceRef)
  faults.matchGiven('volumeAttributesClassName', spec.volumeAttributesClassName, dns1123SubdomainFaults)
}

export function checkAccessModes(faults: Faults, modes: readonly string[]): void {
  for (const mode of modes) if (!accessModes.includes(mode)) faults.notSupported('accessModes', mode, accessModes)
  if (modes.includes(alone) && modes.some(mode => mode !== alone && accessModes.includes(mode))) {
    faults.forbidden('accessModes', 'may not use ReadWriteOncePod with other access modes')
  }
}

/**
 * `dataSource` and its more general successor `dataSourceRef` must agree. Upstream passes a path as the invalid value,
 * which prints as `{}`.
 */
function checkSameSource(faults: Faults, source: DataSource, reference: DataSource): void {
  if (reference.namespace) return faults.invalid('', {}, 'may not be specified when dataSourceRef.namespace is specified')
  const isSame = source.apiGroup === reference.apiGroup && source.kind === reference.kind && source.name === reference.name
  if (!isSame) faults.invalid('', {}, 'must match dataSourceRef')
}

function checkDataSource(faults: Faults, { name, kind, apiGroup = '', namespace }: DataSource): void {
  faults.needs('name', name)
  faults.needs('kind', kind)
  if (apiGroup === '' && kind !== 'PersistentVolumeClaim') {
    faults.invalid('', kind ?? '', "must be 'PersistentVolumeClaim' when referencing the default apiGroup")
  }
  faults.matchGiven('apiGroup', apiGroup, dns1123SubdomainFaults)
  if (namespace) for (const fault of labelName(namespace, false)) faults.invalid('namespace', namespace, fault)
}

/** Each entry must refer to either an existing ResourceClaim or a template. Returns the names of the entries. */
export function checkResourceClaims(faults: Faults, claims: PodSpec['resourceClaims']): ReadonlySet<string> | undefined {
  if (claims === undefined) return undefined
  const names = new Set<string>()
  faults.each('resourceClaims', claims, (_faults, claim) => {
    const { name = '', resourceClaimName, resourceClaimTemplateName } = claim
    if (name === '') faults.required('name')
    else if (names.has(name)) faults.duplicate('name', name)
    else faults.match('name', name, dns1123LabelFaults)
    if (name !== '') names.add(name)
    // Upstream's error messages print its internal type, with Go field names.
    const shown = {
      Name: name,
      ResourceClaimName: resourceClaimName ?? null,
      ResourceClaimTemplateName: resourceClaimTemplateName ?? null
    }
    if (resourceClaimName !== undefined && resourceClaimTemplateName !== undefined) {
      faults.invalid('', shown, 'at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified')
    } else if (resourceClaimName === undefined && resourceClaimTemplateName === undefined) {
      faults.invalid('', shown, 'must specify one of: `resourceClaimName`, `resourceClaimTemplateName`')
    }
    if (resourceClaimName !== undefined) faults.match('resourceClaimName', resourceClaimName, dns1123SubdomainFaults)
    if (resourceClaimTemplateName !== undefined)
      faults.match('resourceClaimTemplateName', resourceClaimTemplateName, dns1123SubdomainFaults)
  })
  return names
}
