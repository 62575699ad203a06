// Defines the VolumeAttributesClass kind, which holds the attributes of a volume that can change while it is in use,
// such as its throughput.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, nameColumn } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkParameters, checkProvisioner, sameParameters } from './class-parameter-validation.js'

export interface VolumeAttributesClass extends ApiObject {
  driverName: string
  parameters?: Record<string, string>
}

const defaultAnnotation = 'storageclass.alpha.kubernetes.io/is-default-class'

export const volumeAttributesClassKind: Kind<VolumeAttributesClass> = defineKind<VolumeAttributesClass>({
  ...names.volumeAttributesClasses,
  returnsDeletedObject: true,
  validate: object => {
    const validator = new FieldValidator()
    checkProvisioner(validator, 'driverName', object.driverName)
    checkParameters(validator, object.parameters, false)
    return validator.errors
  },
  validateUpdate: (object, old) => {
    const validator = new FieldValidator()
    if (object.driverName !== old.driverName) validator.forbidden('driverName', 'updates to driverName are forbidden.')
    if (!sameParameters(object.parameters, old.parameters))
      validator.forbidden('parameters', 'updates to parameters are forbidden.')
    return validator.errors
  },
  columns: [nameColumn, column('DriverName', 'The CSI driver that changes the volumes.'), ageColumn],
  cells: ({ metadata, driverName }, nowMs) => [
    (metadata.name ?? '') + (metadata.annotations?.[defaultAnnotation] === 'true' ? ' (default)' : ''),
    driverName ?? '',
    age(metadata.creationTimestamp, nowMs)
  ]
})
