// Defines the DeviceClass kind, which selects a category of devices that claims can request, and holds their
// configuration.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, nameColumn, qualifiedNameErrors, subdomainName } from '../../object/index.js'
import { defineKind, specChanged } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import {
  checkConfiguration,
  checkList,
  checkSelectors,
  type DeviceConfiguration,
  type DeviceSelector,
  deviceListItemsMax
} from './device-claim.js'
import { isDeclarative, validateLongName } from './format-validation.js'

export interface DeviceClass extends ApiObject {
  spec: { config?: DeviceConfiguration[]; extendedResourceName?: string; selectors?: DeviceSelector[] }
}

export const deviceClassKind: Kind<DeviceClass> = defineKind<DeviceClass>({
  ...names.deviceClasses,
  returnsDeletedObject: true,
  validateName: (name, isPrefix, _class, gates) => {
    if (gates?.has('DRARevisedStrategies') !== true) return subdomainName(name, isPrefix)
    return isPrefix ? [] : validateLongName(name)
  },
  defaults: deviceClass => {
    deviceClass.spec ??= {}
  },
  generationChanged: specChanged,
  validate: ({ spec }, gates) => {
    const validator = new FieldValidator('spec', gates)
    checkSelectors(validator, spec.selectors)
    checkList(validator, 'config', spec.config, deviceListItemsMax, checkConfiguration)
    validator.within('extendedResourceName', spec.extendedResourceName, checkExtendedName)
    return validator.errors
  },
  columns: [nameColumn, ageColumn],
  cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
})

function checkExtendedName(validator: FieldValidator, name: string): void {
  const errors: string[] = []
  if (!name.includes('/')) errors.push("a name must be a domain-prefixed path, such as 'example.com/my-prop'")
  if (name.includes('kubernetes.io/')) errors.push('must not have "kubernetes.io/" domain')
  if (name.startsWith('requests.')) errors.push('must not have "requests." prefix')
  errors.push(...qualifiedNameErrors(`requests.${name}`))
  if (isDeclarative(validator)) validator.match('', name, () => errors)
  else if (errors.length > 0) validator.invalid('', name, 'must be a valid extended resource name')
}
