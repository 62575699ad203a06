// Defines the ResourceClaimTemplate kind, from which a separate ResourceClaim is created for each pod.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, nameColumn, type ObjectMeta } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkTemplateMetadata, immutable } from '../validation.js'
import { checkDeviceClaim, defaultDeviceClaim, dropTolerations } from './device-claim.js'
import type { ResourceClaimSpec } from './resource-claim.js'

export interface ResourceClaimTemplate extends ApiObject {
  spec: { metadata?: ObjectMeta; spec?: ResourceClaimSpec }
}

export const resourceClaimTemplateKind: Kind<ResourceClaimTemplate> = defineKind<ResourceClaimTemplate>({
  ...names.resourceClaimTemplates,
  answersDeleted: true,
  defaults: template => {
    template.spec ??= {}
    template.spec.spec ??= {}
    template.spec.spec.devices ??= {}
    defaultDeviceClaim(template.spec.spec.devices)
  },
  prepareForCreate: ({ spec }, gates) => dropTolerations(spec.spec?.devices, undefined, gates),
  prepareForUpdate: ({ spec }, old, gates) => dropTolerations(spec.spec?.devices, old.spec.spec?.devices, gates),
  validate: ({ spec }, gates) => {
    const faults = new Faults('spec', gates)
    faults.within('metadata', spec.metadata, checkTemplateMetadata)
    faults.within('spec.devices', spec.spec?.devices, checkDeviceClaim)
    return faults.errors
  },
  validateUpdate: ({ spec }, { spec: old }) => immutable('spec', spec, old),
  columns: [nameColumn, ageColumn],
  cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
})
