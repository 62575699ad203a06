// Defines the CSIStorageCapacity kind, in which a driver reports how much storage of a class is available to a set of
// nodes.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  canonicalQuantity,
  createdColumn,
  dns1123SubdomainErrors,
  type FieldError,
  type LabelSelector,
  nameColumn,
  parseQuantity
} from '../../object/index.js'
import { deprecatedLabels } from '../core/pod-warnings.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator, nonNegativeMessage } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'
import { WarningCollector } from '../warnings.js'

export interface CSIStorageCapacity extends ApiObject {
  capacity?: string
  maximumVolumeSize?: string
  nodeTopology?: LabelSelector
  storageClassName: string
}

export const csiStorageCapacityKind: Kind<CSIStorageCapacity> = defineKind<CSIStorageCapacity>({
  ...names.csiStorageCapacities,
  allowUnconditionalUpdate: false,
  defaults: object => {
    for (const name of ['capacity', 'maximumVolumeSize'] as const) {
      const amount = object[name]
      if (amount !== undefined) object[name] = canonicalQuantity(String(amount))
    }
  },
  validate: ({ capacity, nodeTopology, storageClassName = '' }): readonly FieldError[] => {
    const validator = new FieldValidator()
    validator.labelSelector('nodeTopology', nodeTopology)
    validator.match('storageClassName', storageClassName, dns1123SubdomainErrors)
    const parsed = parseQuantity(capacity ?? '0')
    if (parsed.ok && parsed.quantity.nano < 0n) validator.invalid('capacity', capacity, nonNegativeMessage)
    return validator.errors
  },
  validateUpdate: (object, old) => {
    const validator = new FieldValidator()
    checkImmutable(validator, 'nodeTopology', object.nodeTopology, old.nodeTopology)
    checkImmutable(validator, 'storageClassName', object.storageClassName, old.storageClassName)
    return validator.errors
  },
  warnings: ({ nodeTopology }) => {
    const warnings = new WarningCollector('nodeTopology')
    const warnIfDeprecated = (name: string, key: string): void => {
      const deprecation = deprecatedLabels.get(key)
      if (deprecation !== undefined) warnings.warn(name, deprecation)
    }
    for (const [index, { key }] of (nodeTopology?.matchExpressions ?? []).entries())
      warnIfDeprecated(`matchExpressions[${index}].key`, key)
    for (const key in nodeTopology?.matchLabels) warnIfDeprecated(`matchLabels.${key}`, key)
    return warnings.messages
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})
