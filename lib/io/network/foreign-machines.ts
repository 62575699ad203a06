// Tracks external machines, which do not run in this process, while their links have faults. Their connections are
// recognized by address or by client certificate.

import { isInRange, parseIp, parseIpRange } from '../../runtime/std/index.js'
import type { PortServices } from '../../runtime/threads/index.js'
import { isHostAddress } from './host-addresses.js'

export interface ForeignMachine {
  readonly name: string
  /** The common name in the machine's client certificate. */
  readonly commonName: string
  /** The machine's addresses and pod CIDRs. */
  readonly ranges: readonly string[]
}

const publishedName = 'foreign machines'

/** Addresses of the local host are omitted, because other programs use them too. */
export function placeForeign(directory: PortServices['directory'], machines: readonly ForeignMachine[]): Promise<void> {
  const placed = machines.map(one => ({ ...one, ranges: one.ranges.filter(range => range.includes('/') || !isHostAddress(range)) }))
  return directory.publish(publishedName, placed.length === 0 ? undefined : placed)
}

export function foreignAt({ published }: PortServices, address: string, commonName?: string): string | undefined {
  const machines = published.get(publishedName) as readonly ForeignMachine[] | undefined
  const ip = machines && parseIp(address)
  const has = (text: string): boolean => {
    const range = parseIpRange(text)
    return ip !== undefined && range !== undefined && isInRange(range, ip)
  }
  return (machines?.find(one => one.commonName === commonName) ?? machines?.find(({ ranges }) => ranges.some(has)))?.name
}
