// Validates the name of a driver's device pool, which consists of DNS subdomains separated by slashes.

import { byteLength, dns1123SubdomainErrors } from '../../object/index.js'
import type { FieldValidator } from '../field-validator.js'
import { validateLongName } from './format-validation.js'

const poolBytesMax = 253

export function checkPoolName(
  validator: FieldValidator,
  path: string,
  name = '',
  usesDeclarativeMessages = false
): void {
  if (name === '') return validator.required(path)
  if (byteLength(name) > poolBytesMax) validator.tooLong(path, poolBytesMax)
  for (const [index, segment] of name.split('/').entries()) {
    if (!usesDeclarativeMessages) validator.match(path, segment, dns1123SubdomainErrors)
    else if (segment === '') validator.invalid(path, name, `segment ${index}: must not be empty`)
    else
      for (const message of validateLongName(segment)) validator.invalid(path, segment, `segment ${index}: ${message}`)
  }
}
