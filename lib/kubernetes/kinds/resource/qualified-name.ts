// Validates the name of a device attribute or capacity, which is an identifier with an optional domain prefix.

import { byteLength } from '../../object/index.js'
import type { FieldValidator } from '../field-validator.js'
import {
  checkDriver,
  driverCharactersMax,
  isDeclarative,
  usesRevisedStrategies,
  validateLongName
} from './format-validation.js'

const idBytesMax = 32
const identifier = /^[A-Za-z_][A-Za-z0-9_]*$/
const identifierMessage =
  "a valid C identifier must start with alphabetic character or '_', followed by a string of alphanumeric characters or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName', regex used for validation is '[A-Za-z_][A-Za-z0-9_]*')"

export function checkQualifiedName(
  validator: FieldValidator,
  path: string,
  name: string,
  usesDeclarativeMessages = false
): void {
  const usesLegacyMessages = !usesRevisedStrategies(validator)
  if (name === '' && usesLegacyMessages) return validator.required(path, 'name required')
  const parts = name.split('/')
  if (parts.length > 2)
    return usesLegacyMessages
      ? validator.invalid(path, name, 'a valid qualified name has at most one slash')
      : undefined
  const id = parts.pop() as string
  const [domain] = parts
  const reportEmpty = (label: string): void =>
    usesLegacyMessages
      ? validator.required(path, `${label} must not be empty`)
      : validator.invalid(path, '', `${label} must not be empty`)
  if (domain === '') reportEmpty(usesDeclarativeMessages ? 'prefix' : 'the domain')
  else if (domain !== undefined) {
    if (!usesDeclarativeMessages) checkDriver(validator, path, domain)
    else if (byteLength(domain) > driverCharactersMax) validator.tooLong(path, driverCharactersMax)
    if (usesDeclarativeMessages)
      for (const message of validateLongName(domain)) validator.invalid(path, domain, `prefix: ${message}`)
  }
  if (id === '' && domain !== undefined) return reportEmpty(usesDeclarativeMessages ? 'name' : 'the name')
  if (byteLength(id) > idBytesMax) validator.tooLong(path, idBytesMax)
  if (!identifier.test(id)) validator.invalid(path, id, identifierMessage)
}

export function checkFullyQualifiedName(validator: FieldValidator, path: string, name: string): void {
  checkQualifiedName(validator, path, name, isDeclarative(validator))
  if (name.includes('/')) return
  if (usesRevisedStrategies(validator))
    validator.invalid(path, name, 'a fully qualified name must be a domain and a name separated by a slash')
  else if (name !== '') validator.invalid(path, name, 'must include a domain')
}
