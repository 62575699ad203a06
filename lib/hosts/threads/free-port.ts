// Finds and reserves free ports.
//
// A free port may be taken before it is bound. A reservation keeps other clusters away until this process exits, even
// while an API server restarts. Port N is reserved by a socket on port N of a dedicated address, which also keeps away
// programs that listen on all addresses.

import { type ClaimedPort, holdUdpPort } from '../../io/network/index.js'
import { wouldShadowListener } from '../../runtime/platform/index.js'
import { type Listen, listenExclusively, type Release } from './socket-lock.js'

export type { ClaimedPort }

const triesMax = 2_000 // Windows reserves many adjacent ranges of 100 ports for Hyper-V.
// This address is above the ranges that clusters claim (see `loopback-ranges.ts`).
const claimAddress = '127.251.255.254'

/** Returns the first free port, starting at `first`. Throws if it finds none. */
export async function freePort(address: string, first: number): Promise<number> {
  for (let port = first; port < Math.min(first + triesMax, 65_536); port++)
    if (await canListen(address, port)) return port
  throw noFreePortError(address, first)
}

/** Reserves the first port that is free on 127.0.0.1, starting at `first`. Throws if it finds none. */
export async function claimFreePort(first: number): Promise<ClaimedPort> {
  for (let port = first; port < Math.min(first + triesMax, 65_536); port++) {
    const release = await claimPort(port)
    if (release !== undefined) return { port, release }
  }
  throw noFreePortError('127.0.0.1', first)
}

/**
 * Returns undefined if the port is already reserved, or in use on 127.0.0.1. Throws if this user is not allowed to bind
 * it.
 */
export async function claimPort(port: number, listen: Listen = listenExclusively): Promise<Release | undefined> {
  let release: Release
  try {
    release = await listen(claimAddress, port).catch(error => {
      if (error.code === 'EADDRNOTAVAIL') return holdUdpPort(port)
      throw error
    })
  } catch (error) {
    // Windows also denies access to the ports that it has reserved.
    if ((error as NodeJS.ErrnoException).code !== 'EACCES' || port >= 1024) return undefined
    throw new Error(`port ${port} needs root: choose 1024 or higher`)
  }
  if (await canListen('127.0.0.1', port)) return release
  await release()
  return undefined
}

export const canListen = async (host: string, port: number, isAdvertised = false): Promise<boolean> =>
  !(await wouldShadowListener(host, port)) &&
  listenExclusively(host, port, isAdvertised).then(
    release => release().then(() => true),
    () => false
  )

const noFreePortError = (address: string, first: number): Error =>
  new Error(
    `none of the ports ${first} to ${Math.min(first + triesMax, 65_536) - 1} of ${address} is free: choose another with --port`
  )
