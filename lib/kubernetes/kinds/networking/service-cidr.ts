// Defines the ServiceCIDR kind, which is an address range from which Services get their cluster IPs.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  type FieldError,
  immutableMessage,
  nameColumn
} from '../../object/index.js'
import {
  defineKind,
  keepSpecAndMetadata,
  keepStatus,
  resetStatus,
  specAndMetadataFields,
  statusSubresource
} from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkStrictCidr, isCidr } from '../validation.js'

export interface ServiceCIDR extends ApiObject {
  spec: { cidrs?: string[] }
  status?: { conditions?: Condition[] }
}

export const serviceCIDRKind: Kind<ServiceCIDR> = defineKind<ServiceCIDR>({
  ...names.serviceCIDRs,
  subresources: [statusSubresource('ServiceCIDR')],
  // Before 1.36, upstream lists the fields to reset under a misspelled API group, so a field manager owns every field
  // that it sends.
  resetFields: {},
  statusResetFields: {},
  defaults: range => {
    range.spec ??= {}
    range.status ??= {}
  },
  // Before 1.36, a write to the main resource can also set the status.
  prepareForCreate: () => {},
  prepareForUpdate: () => {},
  prepareForStatusUpdate: keepSpecAndMetadata,
  overridesForGates: gates => ({
    ...(gates.has('ServiceCIDRResetFields') && { statusResetFields: specAndMetadataFields }),
    ...(gates.has('ServiceCIDRStatusFieldWiping') && {
      resetFields: { 'f:status': {} },
      prepareForCreate: resetStatus,
      prepareForUpdate: keepStatus
    })
  }),
  validate: validateRange,
  validateUpdate: validateRangeUpdate,
  columns: [nameColumn, column('CIDRs', 'The range, or one of each IP family.'), ageColumn],
  cells: ({ metadata, spec }, nowMs) => [
    metadata.name ?? '',
    (spec.cidrs ?? []).join(','),
    age(metadata.creationTimestamp, nowMs)
  ]
})

const rangesMax = 2

function validateRange({ spec }: ServiceCIDR): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const { cidrs = [] } = spec
  if (cidrs.length === 0) validator.required('cidrs', 'at least one CIDR required')
  // Upstream's error message prints its internal type, with Go field names.
  else if (cidrs.length > rangesMax)
    validator.invalid('cidrs', { CIDRs: cidrs }, `may only hold up to ${rangesMax} values`)
  else {
    validator.each('cidrs', cidrs, (_validator, range) => checkStrictCidr(validator, '', range))
    const families = cidrs.map(familyOf)
    if (cidrs.length === rangesMax && families[0] !== undefined && families[0] === families[1]) {
      validator.invalid(
        'cidrs',
        cidrs,
        'may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64'
      )
    }
  }
  return validator.errors
}

/** Returns 4 or 6, or undefined if the CIDR is invalid. */
const familyOf = (range: string): number | undefined => (isCidr(range) ? (range.includes(':') ? 6 : 4) : undefined)

/** The only allowed change is to add a second CIDR, of the other IP family. */
function validateRangeUpdate(
  { spec: { cidrs = [] } }: ServiceCIDR,
  { spec: { cidrs: old = [] } }: ServiceCIDR
): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const addsSecondCidr = old.length === 1 && cidrs.length === rangesMax
  if (cidrs.length !== old.length && !addsSecondCidr) validator.invalid('cidrs', cidrs, immutableMessage)
  else
    for (const [index, range] of old.entries())
      if (cidrs[index] !== range) validator.invalid(`cidrs[${index}]`, cidrs[index], immutableMessage)
  return validator.errors
}
