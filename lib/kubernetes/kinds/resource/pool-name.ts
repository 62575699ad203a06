// Validates the name of a driver's device pool, which consists of DNS subdomains separated by slashes.

import { byteLength, dns1123SubdomainFaults } from '../../object/index.js'
import type { Faults } from '../faults.js'
import { longNameFaults } from './formats.js'

const poolBytesMax = 253

export function checkPoolName(faults: Faults, at: string, name = '', isGenerated = false): void {
  if (name === '') return faults.required(at)
  if (byteLength(name) > poolBytesMax) faults.tooLong(at, poolBytesMax)
  for (const [index, part] of name.split('/').entries()) {
    if (!isGenerated) faults.match(at, part, dns1123SubdomainFaults)
    else if (part === '') faults.invalid(at, name, `segment ${index}: must not be empty`)
    else for (const fault of longNameFaults(part)) faults.invalid(at, part, `segment ${index}: ${fault}`)
  }
}
