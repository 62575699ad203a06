// Defines the CSINode kind, in which a kubelet lists the CSI drivers on its node.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, byteLength, column, type FieldError, nameColumn, qualifiedNameFaults } from '../../object/index.js'
import { checkDriverName } from '../core/pod-rules/volume-sources.js'
import { defineKind, keepAllBeside, keepStatus, nothingButStatus, resetStatus, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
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
  statusResets: nothingButStatus,
  prepareForCreate: resetStatus,
  prepareForUpdate: keepStatus,
  prepareForStatusUpdate: keepAllBeside
}

export const csiNodeKind: Kind<CSINode> = defineKind<CSINode>({
  ...names.csiNodes,
  answersDeleted: true,
  allowUnconditionalUpdate: false,
  defaults: node => {
    node.spec ??= {}
  },
  varies: gates => (gates.has('CSINodeStatus') ? withStatus : {}),
  validate: ({ spec }, gates): readonly FieldError[] => {
    const faults = new Faults('spec', gates)
    const drivers = new Set<string>()
    faults.each('drivers', spec.drivers, (_faults, driver) => {
      checkDriver(faults, driver)
      const { name = '' } = driver
      if (drivers.has(name)) faults.duplicate('name', name)
      drivers.add(name)
    })
    return faults.errors
  },
  validateUpdate: ({ spec }, { spec: old }, gates) => {
    const faults = new Faults('spec')
    const fixed = (driver: CSINodeDriver): object =>
      gates?.has('MutableCSINodeAllocatableCount') ? { ...driver, allocatable: null } : driver
    const before = new Map(old.drivers?.map(driver => [driver.name, fixed(driver)]))
    for (const driver of spec.drivers ?? []) {
      if (before.has(driver.name)) checkImmutable(faults, 'drivers', fixed(driver), before.get(driver.name))
    }
    return faults.errors
  },
  columns: [nameColumn, column('Drivers', 'Drivers indicates the number of CSI drivers registered on the node', 'integer'), ageColumn],
  cells: ({ metadata, spec }, nowMs) => [metadata.name ?? '', spec.drivers?.length ?? 0, age(metadata.creationTimestamp, nowMs)]
})

const nodeIdBytesMax = 256

function checkDriver(faults: Faults, { name, nodeID = '', allocatable, topologyKeys = [] }: CSINodeDriver): void {
  checkDriverName(faults, 'name', name)
  if (nodeID === '') faults.required('nodeID')
  if (byteLength(nodeID) > nodeIdBytesMax) faults.invalid('nodeID', nodeID, `must be ${nodeIdBytesMax} characters or less`)
  faults.nonNegative('allocatable.count', allocatable?.count)
  // Upstream reports errors in topology keys on the driver entry, not on the key.
  for (const [index, key] of topologyKeys.entries()) {
    if (key === '') faults.required('')
    if (faults.isRepeated(topologyKeys, index)) faults.duplicate('', key)
    faults.match('', key, qualifiedNameFaults)
  }
}
