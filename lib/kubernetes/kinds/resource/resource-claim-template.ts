// Defines the ResourceClaimTemplate kind, from which a separate ResourceClaim is created for each pod.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, nameColumn, type ObjectMeta } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkTemplateMetadata, validateImmutable } from '../validation.js'
import { checkDeviceClaim, defaultDeviceClaim, dropTolerations } from './device-claim.js'
import type { ResourceClaimSpec } from './resource-claim.js'

export interface ResourceClaimTemplate extends ApiObject {
  spec: { metadata?: ObjectMeta; spec?: ResourceClaimSpec }
}

export const resourceClaimTemplateKind: Kind<ResourceClaimTemplate> = defineKind<ResourceClaimTemplate>({
  ...names.resourceClaimTemplates,
  returnsDeletedObject: true,
  defaults: template => {
    template.spec ??= {}
    template.spec.spec ??= {}
    template.spec.spec.devices ??= {}
    defaultDeviceClaim(template.spec.spec.devices)
  },
  prepareForCreate: ({ spec }, gates) => dropTolerations(spec.spec?.devices, undefined, gates),
  prepareForUpdate: ({ spec }, old, gates) => dropTolerations(spec.spec?.devices, old.spec.spec?.devices, gates),
  validate: ({ spec }, gates) => {
    const validator = new FieldValidator('spec', gates)
    validator.within('metadata', spec.metadata, checkTemplateMetadata)
    validator.within('spec.devices', spec.spec?.devices, checkDeviceClaim)
    return validator.errors
  },
  validateUpdate: ({ spec }, { spec: old }) => validateImmutable('spec', spec, old),
  columns: [nameColumn, ageColumn],
  cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
})
