// Says when a history shows how kabuki behaves, instead of how the user's database does.

import { firstNames } from '../../../../../runtime/std/index.js'
import type { FaultPeriod } from '../../timeline.js'
import { namesListedMax } from './anomalies.js'

/** A pod that may hold the data. */
export interface Server {
  readonly name: string
  readonly node: string
  /** True if a container is a stand-in or simulated. */
  readonly isImitated: boolean
  /** Only a claim of the StorageClass `faulty` loses unsynced data at a power loss. */
  readonly hasFaultyClaim: boolean
  readonly hasOtherClaim: boolean
  /** True if it has a hostPath, or an emptyDir on the node's disk. */
  readonly hasNodeFiles: boolean
  /** True if its faulty volume loses data that sync(2) or syncfs(2) has made durable. */
  readonly missesSyncs: boolean
}

const namesOf = (servers: readonly Server[]): string =>
  firstNames([...new Set(servers.map(({ name }) => name))], namesListedMax)

const withoutPower = (servers: readonly Server[], faults: readonly FaultPeriod[]): Server[] =>
  servers.filter(({ node }) => faults.some(({ unpowered = [] }) => unpowered.includes(node)))

/** Returns why the data check says nothing about the user's program, or an empty string. */
export function findImitatedServers(servers: readonly Server[]): string {
  const imitated = servers.filter(({ isImitated }) => isImitated)
  if (imitated.length === 0) return ''
  return `kabuki only imitates the program of ${namesOf(imitated)}, so what it keeps or loses says nothing about the real one: use the runtime runc`
}

/** Returns why kabuki itself may have lost data, or an empty string. */
export function findMissedSyncs(servers: readonly Server[], faults: readonly FaultPeriod[]): string {
  const affected = withoutPower(servers, faults).filter(({ missesSyncs }) => missesSyncs)
  if (affected.length === 0) return ''
  return `without perl, kabuki misses sync and syncfs calls, so it may itself have lost data of ${namesOf(affected)}: install perl`
}

/** Returns why a power loss could not lose unsynced data, or an empty string. */
export function findHarmlessPowerLoss(servers: readonly Server[], faults: readonly FaultPeriod[]): string {
  // Where the data is on claims, the files on a node are only sockets and temporary files.
  const hasClaims = servers.some(({ hasFaultyClaim, hasOtherClaim }) => hasFaultyClaim || hasOtherClaim)
  const spared = withoutPower(servers, faults).filter(server =>
    hasClaims ? server.hasOtherClaim : server.hasNodeFiles
  )
  if (spared.length === 0) return ''
  return `a power loss loses no unsynced data on the volumes of ${namesOf(spared)}, so a database that never syncs would pass too: use claims of the StorageClass faulty, or --default-storage-class faulty in the scenarios`
}
