// Format checks that the kinds of resource.k8s.io share. Where upstream uses declarative validation (`isDeclarative`),
// the same values are rejected with different messages (apimachinery, pkg/api/validate).

import { dns1123LabelFaults, dns1123SubdomainFaults, type NameCheck } from '../../object/index.js'
import { checkDriverName } from '../core/pod-rules/volume-sources.js'
import type { Faults } from '../faults.js'

export const isRevised = ({ gates }: Faults): boolean => gates.has('DRARevisedStrategies')
export const isDeclarative = ({ gates }: Faults): boolean => gates.has('DRADeclarativeValidation') && gates.has('DeclarativeValidationBeta')

const inBytes = (fault: string): string => fault.replace(/(\d) characters$/, '$1 bytes')
export const longNameFaults: NameCheck = name => dns1123SubdomainFaults(name).map(inBytes)
export const shortNameFaults: NameCheck = name => dns1123LabelFaults(name).map(inBytes)

export const driverCharactersMax = 63

export function checkDriver(faults: Faults, at: string, driver = '', isGenerated = false): void {
  if (driver === '' && isRevised(faults)) return faults.required(at)
  if (!isGenerated) return checkDriverName(faults, at, driver)
  for (const fault of longNameFaults(driver.toLowerCase()))
    faults.invalid(at, driver, fault.replace('a lowercase', 'an').replace('lower case ', '').replace("'example", "'Example"))
  const message = `Too long: may not be more than ${driverCharactersMax} characters`
  if (driver.length > driverCharactersMax) faults.errors.push({ reason: 'FieldValueTooLong', field: faults.path(at), message })
}

const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/
const spellingFault =
  'uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with lowercase hexadecimal characters'

export function checkShareId(faults: Faults, id: string | undefined): void {
  if (id === undefined || uuid.test(id)) return
  if (isDeclarative(faults)) return faults.invalid('shareID', id, 'must be a lowercase UUID in 8-4-4-4-12 format')
  const isUuid = uuid.test(id.toLowerCase().replace(/^urn:uuid:|^\{(.*)\}$/, '$1')) || /^[0-9a-f]{32}$/i.test(id)
  const why = [32, 36, 38, 45].includes(id.length) ? 'format' : `length: ${id.length}`
  faults.invalid('shareID', id, isUuid ? spellingFault : `error validating uid: invalid UUID ${why}`)
}

// The field order of upstream's Go structs. This single order works for all structs that appear in error messages.
const fieldOrder =
  `apiGroup resource name uid counterSet counters exactly firstAvailable deviceClassName selectors allocationMode count adminAccess
  tolerations capacity key operator value effect tolerationSeconds driver pool device shareID conditions data networkData`.split(/\s+/)

export function inGoOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inGoOrder)
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).sort(([a], [b]) => fieldOrder.indexOf(a) - fieldOrder.indexOf(b))
  return Object.fromEntries(entries.map(([name, one]) => [name, inGoOrder(one)]))
}
