// Defines the DeviceClass kind, which selects a category of devices that claims can request, and holds their configuration.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, nameColumn, qualifiedNameFaults, subdomainName } from '../../object/index.js'
import { defineKind, specChanged } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkConfiguration, checkList, checkSelectors, type DeviceConfiguration, type DeviceSelector, listMax } from './device-claim.js'
import { isDeclarative, longNameFaults } from './formats.js'

export interface DeviceClass extends ApiObject {
  spec: { config?: DeviceConfiguration[]; extendedResourceName?: string; selectors?: DeviceSelector[] }
}

export const deviceClassKind: Kind<DeviceClass> = defineKind<DeviceClass>({
  ...names.deviceClasses,
  answersDeleted: true,
  nameFaults: (name, isPrefix, _class, gates) => {
    if (gates?.has('DRARevisedStrategies') !== true) return subdomainName(name, isPrefix)
    return isPrefix ? [] : longNameFaults(name)
  },
  defaults: one => {
    one.spec ??= {}
  },
  generationChanged: specChanged,
  validate: ({ spec }, gates) => {
    const faults = new Faults('spec', gates)
    checkSelectors(faults, spec.selectors)
    checkList(faults, 'config', spec.config, listMax, checkConfiguration)
    faults.within('extendedResourceName', spec.extendedResourceName, checkExtendedName)
    return faults.errors
  },
  columns: [nameColumn, ageColumn],
  cells: ({ metadata }, nowMs) => [metadata.name ?? '', age(metadata.creationTimestamp, nowMs)]
})

function checkExtendedName(faults: Faults, name: string): void {
  const found: string[] = []
  if (!name.includes('/')) found.push("a name must be a domain-prefixed path, such as 'example.com/my-prop'")
  if (name.includes('kubernetes.io/')) found.push('must not have "kubernetes.io/" domain')
  if (name.startsWith('requests.')) found.push('must not have "requests." prefix')
  found.push(...qualifiedNameFaults(`requests.${name}`))
  if (isDeclarative(faults)) faults.match('', name, () => found)
  else if (found.length > 0) faults.invalid('', name, 'must be a valid extended resource name')
}
