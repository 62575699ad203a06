// Tracks external machines, which do not run in this process, while their links have faults. Their connections are
// recognized by address or by client certificate.

import { isInRange, parseIp, parseIpRange } from '../../runtime/std/index.js'
import type { PortServices } from '../../runtime/threads/index.js'
import { isHostAddress } from './host-addresses.js'

export interface ExternalMachine {
  readonly name: string
  /** The common name in the machine's client certificate. */
  readonly commonName: string
  /** The machine's addresses and pod CIDRs. */
  readonly ranges: readonly string[]
}

const publishedName = 'external machines'

/** Addresses of the local host are omitted, because other programs use them too. */
export function publishExternalMachines(
  directory: PortServices['directory'],
  machines: readonly ExternalMachine[]
): Promise<void> {
  const filtered = machines.map(machine => ({
    ...machine,
    ranges: machine.ranges.filter(range => range.includes('/') || !isHostAddress(range))
  }))
  return directory.publish(publishedName, filtered.length === 0 ? undefined : filtered)
}

export function findExternalMachine(
  { published }: PortServices,
  address: string,
  commonName?: string
): string | undefined {
  const machines = published.get(publishedName) as readonly ExternalMachine[] | undefined
  const ip = machines && parseIp(address)
  const containsAddress = (text: string): boolean => {
    const range = parseIpRange(text)
    return ip !== undefined && range !== undefined && isInRange(range, ip)
  }
  return (
    machines?.find(machine => machine.commonName === commonName) ??
    machines?.find(({ ranges }) => ranges.some(containsAddress))
  )?.name
}
