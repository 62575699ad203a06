// Defines the CSINode kind, in which a kubelet lists the CSI drivers on its node.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  byteLength,
  column,
  type FieldError,
  nameColumn,
  qualifiedNameErrors
} from '../../object/index.js'
import { checkDriverName } from '../core/pod-spec-validation/rare-volume-sources.js'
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
import { checkImmutable } from '../validation.js'

export interface CSINode extends ApiObject {
  spec: { drivers?: CSINodeDriver[] }
}

export interface CSINodeDriver {
  allocatable?: { count?: number }
  name?: string
  nodeID?: string
  topologyKeys?: string[]
}

/** The subresource is served, although the only field of the status is behind a gate that is off. */
const withStatus: Partial<Kind<CSINode>> = {
  subresources: [statusSubresource('CSINode')],
  statusResetFields: specAndMetadataFields,
  prepareForCreate: resetStatus,
  prepareForUpdate: keepStatus,
  prepareForStatusUpdate: keepSpecAndMetadata
}

export const csiNodeKind: Kind<CSINode> = defineKind<CSINode>({
  ...names.csiNodes,
  returnsDeletedObject: true,
  allowUnconditionalUpdate: false,
  defaults: node => {
    node.spec ??= {}
  },
  overridesForGates: gates => (gates.has('CSINodeStatus') ? withStatus : {}),
  validate: ({ spec }, gates): readonly FieldError[] => {
    const validator = new FieldValidator('spec', gates)
    const drivers = new Set<string>()
    validator.each('drivers', spec.drivers, (_validator, driver) => {
      checkDriver(validator, driver)
      const { name = '' } = driver
      if (drivers.has(name)) validator.duplicate('name', name)
      drivers.add(name)
    })
    return validator.errors
  },
  validateUpdate: ({ spec }, { spec: old }, gates) => {
    const validator = new FieldValidator('spec')
    const immutableFieldsOf = (driver: CSINodeDriver): object =>
      gates?.has('MutableCSINodeAllocatableCount') ? { ...driver, allocatable: null } : driver
    const before = new Map(old.drivers?.map(driver => [driver.name, immutableFieldsOf(driver)]))
    for (const driver of spec.drivers ?? []) {
      if (before.has(driver.name))
        checkImmutable(validator, 'drivers', immutableFieldsOf(driver), before.get(driver.name))
    }
    return validator.errors
  },
  columns: [
    nameColumn,
    column('Drivers', 'Drivers indicates the number of CSI drivers registered on the node', 'integer'),
    ageColumn
  ],
  cells: ({ metadata, spec }, nowMs) => [
    metadata.name ?? '',
    spec.drivers?.length ?? 0,
    age(metadata.creationTimestamp, nowMs)
  ]
})

const nodeIdBytesMax = 256

function checkDriver(
  validator: FieldValidator,
  { name, nodeID = '', allocatable, topologyKeys = [] }: CSINodeDriver
): void {
  checkDriverName(validator, 'name', name)
  if (nodeID === '') validator.required('nodeID')
  if (byteLength(nodeID) > nodeIdBytesMax)
    validator.invalid('nodeID', nodeID, `must be ${nodeIdBytesMax} characters or less`)
  validator.nonNegative('allocatable.count', allocatable?.count)
  // Upstream reports errors in topology keys on the driver entry, not on the key.
  for (const [index, key] of topologyKeys.entries()) {
    if (key === '') validator.required('')
    if (validator.isRepeated(topologyKeys, index)) validator.duplicate('', key)
    validator.match('', key, qualifiedNameErrors)
  }
}
