// Defines the CSIStorageCapacity kind, in which a driver reports how much storage of a class is available to a set of nodes.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  canonicalQuantity,
  createdColumn,
  dns1123SubdomainFaults,
  type FieldError,
  type LabelSelector,
  nameColumn,
  parseQuantity
} from '../../object/index.js'
import { oldLabels } from '../core/pod-warnings.js'
import { defineKind } from '../definition.js'
import { Faults, negativeFault } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkImmutable } from '../validation.js'
import { Warnings } from '../warnings.js'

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
    const faults = new Faults()
    faults.labelSelector('nodeTopology', nodeTopology)
    faults.match('storageClassName', storageClassName, dns1123SubdomainFaults)
    const parsed = parseQuantity(capacity ?? '0')
    if (parsed.ok && parsed.quantity.nano < 0n) faults.invalid('capacity', capacity, negativeFault)
    return faults.errors
  },
  validateUpdate: (object, old) => {
    const faults = new Faults()
    checkImmutable(faults, 'nodeTopology', object.nodeTopology, old.nodeTopology)
    checkImmutable(faults, 'storageClassName', object.storageClassName, old.storageClassName)
    return faults.errors
  },
  warnings: ({ nodeTopology }) => {
    const warnings = new Warnings('nodeTopology')
    const tell = (name: string, key: string): void => {
      const old = oldLabels.get(key)
      if (old !== undefined) warnings.tell(name, old)
    }
    for (const [index, { key }] of (nodeTopology?.matchExpressions ?? []).entries()) tell(`matchExpressions[${index}].key`, key)
    for (const key in nodeTopology?.matchLabels) tell(`matchLabels.${key}`, key)
    return warnings.texts
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})
