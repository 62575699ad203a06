// Claims two free /16 ranges of 127.0.0.0/8 for a cluster, one for nodes and pods and one for Services.
//
// A claim is a listening socket on 127.X.255.254, so the kernel keeps two clusters apart and frees the ranges of a dead
// one. The next start claims the same ranges again. If another cluster has taken them, it claims others and sets
// `changed`.
//
// On a system with only 127.0.0.1 (macOS), `loopback` is 'one', and pod and Service addresses are aliases for ports
// (see `address-table.ts`). A claim is then a UDP port, so that the members of one cluster still get different
// addresses.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { holdUdpPort, octetFirst, octetLast } from '../../io/network/index.js'
import { nodeAddressIn } from '../../kubernetes/network/index.js'
import { replaceFile } from '../../runtime/platform/index.js'
import { type Listen, listenExclusively } from './socket-lock.js'

export interface ClaimedAddresses {
  /** This is 'many' if every address in 127.0.0.0/8 can be bound, and 'one' if only 127.0.0.1 can. */
  readonly loopback: 'many' | 'one'
  readonly podOctet: number // If this is P, node N has the address 127.P.N.1 and its pods are in 127.P.N.0/24.
  readonly serviceOctet: number // If this is S, Services are in 127.S.0.0/16.
  readonly changed: boolean // Whether the ranges differ from those of the previous start.
  release(): Promise<void>
}

export interface ClaimOptions {
  readonly dataDir: string
  /** A random number from 0 to 1 that selects where the search for a free range starts. */
  readonly startAt: number
  /**
   * Listens on an address and resolves to a function that closes the socket. Tests replace it to emulate other
   * operating systems.
   */
  readonly tryListen?: Listen
}

const fileName = 'addresses.json'
const claimPort = 40_404
const claimHost = '255.254'

/** Rejects if fewer than two /16 ranges are free, or if the claim cannot be saved. */
export async function claimAddresses({
  dataDir,
  startAt,
  tryListen = listenExclusively
}: ClaimOptions): Promise<ClaimedAddresses> {
  const file = path.join(dataDir, fileName)
  const loopback = (await hasFullLoopbackRange(tryListen)) ? 'many' : 'one'
  // Before 0.5.0, a cluster on macOS always had the first two ranges, and did not save them.
  const hasUnsavedRanges = loopback === 'one' && fs.existsSync(path.join(dataDir, 'disks'))
  const previous =
    readClaim(file) ?? (hasUnsavedRanges ? { podOctet: octetFirst, serviceOctet: octetFirst + 1 } : undefined)
  const held = new Map<number, () => Promise<void>>()
  const claim = async (octet: number): Promise<boolean> => {
    if (held.has(octet)) return false
    const lock =
      loopback === 'many' ? tryListen(`127.${octet}.${claimHost}`, claimPort) : holdUdpPort(claimPort + octet)
    const stop = await lock.catch(() => undefined)
    if (stop !== undefined) held.set(octet, stop)
    return stop !== undefined
  }
  const release = async (): Promise<void> => {
    for (const stop of held.values()) await stop()
  }
  const count = octetLast - octetFirst + 1
  const next = async (preferred: number | undefined): Promise<number> => {
    if (preferred !== undefined && (await claim(preferred))) return preferred
    const first = Math.floor(startAt * count)
    for (let i = 0; i < count; i++) {
      const octet = octetFirst + ((first + i) % count)
      if (await claim(octet)) return octet
    }
    await release()
    throw new Error(`no /16 of 127.0.0.0/8 is left: ${count} are claimed by other clusters`)
  }
  const podOctet = await next(previous?.podOctet)
  const serviceOctet = await next(previous?.serviceOctet)
  const changed = previous !== undefined && (previous.podOctet !== podOctet || previous.serviceOctet !== serviceOctet)
  writeClaim(file, { podOctet, serviceOctet })
  return { loopback, podOctet, serviceOctet, changed, release }
}

export const nodeAddress = ({ podOctet }: { readonly podOctet: number }, node: number): string =>
  nodeAddressIn(`127.${podOctet}.${node}`)
export const podCidr = ({ podOctet }: { readonly podOctet: number }, node: number): string =>
  `127.${podOctet}.${node}.0/24`
export const serviceCidr = ({ serviceOctet }: { readonly serviceOctet: number }): string => `127.${serviceOctet}.0.0/16`

interface Octets {
  readonly podOctet: number
  readonly serviceOctet: number
}

function readClaim(file: string): Octets | undefined {
  try {
    const { podOctet, serviceOctet } = JSON.parse(fs.readFileSync(file, 'utf8'))
    const usable = (octet: unknown): boolean =>
      Number.isInteger(octet) && Number(octet) >= octetFirst && Number(octet) <= octetLast
    return usable(podOctet) && usable(serviceOctet) && podOctet !== serviceOctet
      ? { podOctet, serviceOctet }
      : undefined
  } catch {
    return undefined // A missing or unreadable file is treated like a first start.
  }
}

function writeClaim(file: string, octets: Octets): void {
  fs.mkdirSync(path.dirname(file), { recursive: true })
  fs.writeFileSync(`${file}.new`, `${JSON.stringify(octets)}\n`, { mode: 0o600 })
  replaceFile(`${file}.new`, file)
}

export async function hasFullLoopbackRange(tryListen: Listen = listenExclusively): Promise<boolean> {
  try {
    const stop = await tryListen(`127.${octetLast}.${claimHost}`, 0)
    await stop()
    return true
  } catch {
    return false
  }
}
