// Validates the driver name and the parameters of a StorageClass or VolumeAttributesClass
// (pkg/apis/storage/validation).

import { byteLength, qualifiedNameErrors } from '../../object/index.js'
import type { FieldValidator } from '../field-validator.js'

export type DriverParameters = Readonly<Record<string, string>>

const countMax = 512
const bytesMax = 256 * 1024

export function checkParameters(
  validator: FieldValidator,
  parameters: DriverParameters = {},
  mayBeEmpty: boolean
): void {
  const pairs = Object.entries(parameters)
  if (pairs.length > countMax) return validator.tooLong('parameters', countMax)
  let bytes = 0
  for (const [key, value] of pairs) {
    if (key === '') validator.invalid('parameters', key, 'field can not be empty.')
    bytes += byteLength(key) + byteLength(value)
  }
  if (bytes > bytesMax) validator.tooLong('parameters', bytesMax)
  if (!mayBeEmpty && pairs.length === 0) validator.required('parameters', 'must contain at least one key/value pair')
}

export function checkProvisioner(validator: FieldValidator, name: string, provisioner = ''): void {
  if (provisioner === '') validator.required(name)
  else validator.match(name, provisioner.toLowerCase(), qualifiedNameErrors)
}

/** Ignores the order of keys, and treats an absent map as empty. */
export const sameParameters = (a: DriverParameters = {}, b: DriverParameters = {}): boolean =>
  Object.keys(a).length === Object.keys(b).length &&
  Object.keys(a).every(key => Object.hasOwn(b, key) && a[key] === b[key])
