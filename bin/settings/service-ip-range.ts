// Validates `--service-cluster-ip-range`: an IPv4 range, an IPv6 range, or one of each.

import { familyOf, parseIpRange } from '../../lib/runtime/std/index.js'

const sizeBitsMax = 20 // As in upstream, a range can have at most about a million addresses.
const sizeBitsMin = 3

export const serviceRangeDescription =
  'a range such as 10.0.0.0/24 (/12 to /29) or fd00::/112 (/108 to /125), or one of each with the primary family first: 10.0.0.0/24,fd00::/112'

export function isServiceRange(text: string): boolean {
  const ranges = text.split(',')
  return ranges.every(isRange) && new Set(ranges.map(familyOf)).size === ranges.length
}

function isRange(text: string): boolean {
  const range = text.includes('/') ? parseIpRange(text) : undefined
  return range !== undefined && 128 - range.bits <= sizeBitsMax && 128 - range.bits >= sizeBitsMin
}
