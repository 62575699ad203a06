// Validates the driver name and the parameters of a StorageClass or VolumeAttributesClass (pkg/apis/storage/validation).

import { byteLength, qualifiedNameFaults } from '../../object/index.js'
import type { Faults } from '../faults.js'

export type Parameters = Readonly<Record<string, string>>

const countMax = 512
const bytesMax = 256 * 1024

export function checkParameters(faults: Faults, parameters: Parameters = {}, mayBeEmpty: boolean): void {
  const pairs = Object.entries(parameters)
  if (pairs.length > countMax) return faults.tooLong('parameters', countMax)
  let bytes = 0
  for (const [key, value] of pairs) {
    if (key === '') faults.invalid('parameters', key, 'field can not be empty.')
    bytes += byteLength(key) + byteLength(value)
  }
  if (bytes > bytesMax) faults.tooLong('parameters', bytesMax)
  if (!mayBeEmpty && pairs.length === 0) faults.required('parameters', 'must contain at least one key/value pair')
}

export function checkProvisioner(faults: Faults, name: string, provisioner = ''): void {
  if (provisioner === '') faults.required(name)
  else faults.match(name, provisioner.toLowerCase(), qualifiedNameFaults)
}

/** Ignores the order of keys, and treats an absent map as empty. */
export const sameParameters = (a: Parameters = {}, b: Parameters = {}): boolean =>
  Object.keys(a).length === Object.keys(b).length && Object.keys(a).every(key => Object.hasOwn(b, key) && a[key] === b[key])
