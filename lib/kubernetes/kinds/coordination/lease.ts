// Defines the Lease kind, which records a holder and the time of its last renewal. Elected leaders and kubelets renew
// their leases periodically.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, type FieldError, nameColumn } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'

export interface Lease extends ApiObject {
  spec?: LeaseSpec
}

export interface LeaseSpec {
  acquireTime?: string // A timestamp with microsecond precision.
  holderIdentity?: string
  leaseDurationSeconds?: number
  leaseTransitions?: number
  renewTime?: string // A timestamp with microsecond precision.
}

export const leaseKind: Kind<Lease> = defineKind<Lease>({
  ...names.leases,
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  allowsUnqualifiedFinalizers: true,
  defaults: lease => {
    lease.spec ??= {}
  },
  validate: validateLease,
  columns: [nameColumn, column('Holder', 'Who holds the lease.'), ageColumn],
  cells: (lease, nowMs) => [
    lease.metadata.name ?? '',
    lease.spec?.holderIdentity ?? '',
    age(lease.metadata.creationTimestamp, nowMs)
  ]
})

function validateLease({ spec = {} }: Lease): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const { leaseDurationSeconds: seconds } = spec
  if (seconds !== undefined && seconds <= 0)
    validator.invalid('leaseDurationSeconds', seconds, 'must be greater than 0')
  validator.nonNegative('leaseTransitions', spec.leaseTransitions)
  return validator.errors
}
