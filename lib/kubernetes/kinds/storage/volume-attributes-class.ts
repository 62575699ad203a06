// Defines the VolumeAttributesClass kind, which holds the attributes of a volume that can change while it is in use,
// such as its throughput.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, nameColumn } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkParameters, checkProvisioner, sameParameters } from './parameters.js'

export interface VolumeAttributesClass extends ApiObject {
  driverName: string
  parameters?: Record<string, string>
}

const defaultAnnotation = 'storageclass.alpha.kubernetes.io/is-default-class'

export const volumeAttributesClassKind: Kind<VolumeAttributesClass> = defineKind<VolumeAttributesClass>({
  ...names.volumeAttributesClasses,
  answersDeleted: true,
  validate: object => {
    const faults = new Faults()
    checkProvisioner(faults, 'driverName', object.driverName)
    checkParameters(faults, object.parameters, false)
    return faults.errors
  },
  validateUpdate: (object, old) => {
    const faults = new Faults()
    if (object.driverName !== old.driverName) faults.forbidden('driverName', 'updates to driverName are forbidden.')
    if (!sameParameters(object.parameters, old.parameters)) faults.forbidden('parameters', 'updates to parameters are forbidden.')
    return faults.errors
  },
  columns: [nameColumn, column('DriverName', 'The CSI driver that changes the volumes.'), ageColumn],
  cells: ({ metadata, driverName }, nowMs) => [
    (metadata.name ?? '') + (metadata.annotations?.[defaultAnnotation] === 'true' ? ' (default)' : ''),
    driverName ?? '',
    age(metadata.creationTimestamp, nowMs)
  ]
})
