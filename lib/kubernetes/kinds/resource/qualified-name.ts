// Validates the name of a device attribute or capacity, which is an identifier with an optional domain prefix.

import { byteLength } from '../../object/index.js'
import type { Faults } from '../faults.js'
import { checkDriver, driverCharactersMax, isDeclarative, isRevised, longNameFaults } from './formats.js'

const idBytesMax = 32
const identifier = /^[A-Za-z_][A-Za-z0-9_]*$/
const identifierFault =
  "a valid C identifier must start with alphabetic character or '_', followed by a string of alphanumeric characters or '_' (e.g. 'my_name',  or 'MY_NAME',  or 'MyName', regex used for validation is '[A-Za-z_][A-Za-z0-9_]*')"

export function checkQualifiedName(faults: Faults, at: string, name: string, isGenerated = false): void {
  const isOld = !isRevised(faults)
  if (name === '' && isOld) return faults.required(at, 'name required')
  const parts = name.split('/')
  if (parts.length > 2) return isOld ? faults.invalid(at, name, 'a valid qualified name has at most one slash') : undefined
  const id = parts.pop() as string
  const [domain] = parts
  const empty = (part: string): void =>
    isOld ? faults.required(at, `${part} must not be empty`) : faults.invalid(at, '', `${part} must not be empty`)
  if (domain === '') empty(isGenerated ? 'prefix' : 'the domain')
  else if (domain !== undefined) {
    if (!isGenerated) checkDriver(faults, at, domain)
    else if (byteLength(domain) > driverCharactersMax) faults.tooLong(at, driverCharactersMax)
    if (isGenerated) for (const fault of longNameFaults(domain)) faults.invalid(at, domain, `prefix: ${fault}`)
  }
  if (id === '' && domain !== undefined) return empty(isGenerated ? 'name' : 'the name')
  if (byteLength(id) > idBytesMax) faults.tooLong(at, idBytesMax)
  if (!identifier.test(id)) faults.invalid(at, id, identifierFault)
}

export function checkFullName(faults: Faults, at: string, name: string): void {
  checkQualifiedName(faults, at, name, isDeclarative(faults))
  if (name.includes('/')) return
  if (isRevised(faults)) faults.invalid(at, name, 'a fully qualified name must be a domain and a name separated by a slash')
  else if (name !== '') faults.invalid(at, name, 'must include a domain')
}
