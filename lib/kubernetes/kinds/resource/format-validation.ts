// Format checks that the kinds of resource.k8s.io share. Where upstream uses declarative validation (`isDeclarative`),
// the same values are rejected with different messages (apimachinery, pkg/api/validate).

import { dns1123LabelErrors, dns1123SubdomainErrors, type NameCheck } from '../../object/index.js'
import { checkDriverName } from '../core/pod-spec-validation/rare-volume-sources.js'
import type { FieldValidator } from '../field-validator.js'

export const usesRevisedStrategies = ({ gates }: FieldValidator): boolean => gates.has('DRARevisedStrategies')
export const isDeclarative = ({ gates }: FieldValidator): boolean =>
  gates.has('DRADeclarativeValidation') && gates.has('DeclarativeValidationBeta')

const inBytes = (error: string): string => error.replace(/(\d) characters$/, '$1 bytes')
export const validateLongName: NameCheck = name => dns1123SubdomainErrors(name).map(inBytes)
export const validateShortName: NameCheck = name => dns1123LabelErrors(name).map(inBytes)

export const driverCharactersMax = 63

export function checkDriver(
  validator: FieldValidator,
  path: string,
  driver = '',
  usesDeclarativeMessages = false
): void {
  if (driver === '' && usesRevisedStrategies(validator)) return validator.required(path)
  if (!usesDeclarativeMessages) return checkDriverName(validator, path, driver)
  for (const error of validateLongName(driver.toLowerCase()))
    validator.invalid(
      path,
      driver,
      error.replace('a lowercase', 'an').replace('lower case ', '').replace("'example", "'Example")
    )
  const message = `Too long: may not be more than ${driverCharactersMax} characters`
  if (driver.length > driverCharactersMax)
    validator.errors.push({ reason: 'FieldValueTooLong', field: validator.path(path), message })
}

const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/
const nonNormalizedUuidMessage =
  'uid must be in RFC 4122 normalized form, `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx` with lowercase hexadecimal characters'

export function checkShareId(validator: FieldValidator, id: string | undefined): void {
  if (id === undefined || uuid.test(id)) return
  if (isDeclarative(validator)) return validator.invalid('shareID', id, 'must be a lowercase UUID in 8-4-4-4-12 format')
  const isUuid = uuid.test(id.toLowerCase().replace(/^urn:uuid:|^\{(.*)\}$/, '$1')) || /^[0-9a-f]{32}$/i.test(id)
  const reason = [32, 36, 38, 45].includes(id.length) ? 'format' : `length: ${id.length}`
  validator.invalid('shareID', id, isUuid ? nonNormalizedUuidMessage : `error validating uid: invalid UUID ${reason}`)
}

// The field order of upstream's Go structs. This single order works for all structs that appear in error messages.
const fieldOrder =
  `apiGroup resource name uid counterSet counters exactly firstAvailable deviceClassName selectors allocationMode count adminAccess
  tolerations capacity key operator value effect tolerationSeconds driver pool device shareID conditions data networkData`.split(
    /\s+/
  )

export function inGoOrder(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(inGoOrder)
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).sort(([a], [b]) => fieldOrder.indexOf(a) - fieldOrder.indexOf(b))
  return Object.fromEntries(entries.map(([name, child]) => [name, inGoOrder(child)]))
}
