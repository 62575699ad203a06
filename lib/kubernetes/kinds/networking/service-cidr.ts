// ServiceCIDR: a range that services take their addresses from.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, type Condition, column, type FieldError, immutableFault, nameColumn } from '../../object/index.js'
import { defineKind, keepAllBeside, keepStatus, nothingButStatus, resetStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkStrictCidr, isCidr } from '../validation.js'

export interface ServiceCIDR extends ApiObject {
  spec: { cidrs?: string[] }
  status?: { conditions?: Condition[] }
}

export const serviceCIDRKind: Kind<ServiceCIDR> = defineKind<ServiceCIDR>({
  ...names.serviceCIDRs,
  subresources: [statusSubresource('ServiceCIDR')],
  // Before 1.36, upstream lists the fields to reset under a misspelled group, so managers own all that they send.
  resets: {},
  statusResets: {},
  defaults: range => {
    range.spec ??= {}
    range.status ??= {}
  },
  // Before 1.36, whoever may write the range may write its status.
  prepareForCreate: () => {},
  prepareForUpdate: () => {},
  prepareForStatusUpdate: keepAllBeside,
  varies: gates => ({
    ...(gates.has('ServiceCIDRResetFields') && { statusResets: nothingButStatus }),
    ...(gates.has('ServiceCIDRStatusFieldWiping') && {
      resets: { 'f:status': {} },
      prepareForCreate: resetStatus,
      prepareForUpdate: keepStatus
    })
  }),
  validate: validateRange,
  validateUpdate: validateRangeUpdate,
  columns: [nameColumn, column('CIDRs', 'The range, or one of each IP family.'), ageColumn],
  cells: ({ metadata, spec }, nowMs) => [metadata.name ?? '', (spec.cidrs ?? []).join(','), age(metadata.creationTimestamp, nowMs)]
})

const rangesMax = 2

function validateRange({ spec }: ServiceCIDR): readonly FieldError[] {
  const faults = new Faults('spec')
  const { cidrs = [] } = spec
  if (cidrs.length === 0) faults.required('cidrs', 'at least one CIDR required')
  // Upstream shows its internal type, whose fields are named in Go's way.
  else if (cidrs.length > rangesMax) faults.invalid('cidrs', { CIDRs: cidrs }, `may only hold up to ${rangesMax} values`)
  else {
    faults.each('cidrs', cidrs, (_faults, range) => checkStrictCidr(faults, '', range))
    const families = cidrs.map(familyOf)
    if (cidrs.length === rangesMax && families[0] !== undefined && families[0] === families[1]) {
      faults.invalid('cidrs', cidrs, 'may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64')
    }
  }
  return faults.errors
}

/** 4 or 6; undefined: it is no range. */
const familyOf = (range: string): number | undefined => (isCidr(range) ? (range.includes(':') ? 6 : 4) : undefined)

/** A range of the other family may be added, once. */
function validateRangeUpdate({ spec: { cidrs = [] } }: ServiceCIDR, { spec: { cidrs: old = [] } }: ServiceCIDR): readonly FieldError[] {
  const faults = new Faults('spec')
  const grows = old.length === 1 && cidrs.length === rangesMax
  if (cidrs.length !== old.length && !grows) faults.invalid('cidrs', cidrs, immutableFault)
  else
    for (const [index, range] of old.entries()) if (cidrs[index] !== range) faults.invalid(`cidrs[${index}]`, cidrs[index], immutableFault)
  return faults.errors
}
