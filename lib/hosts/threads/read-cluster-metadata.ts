// Reads what a data directory records about its cluster, before the cluster starts.
//
// A directory whose store has served is never treated as new while cluster.json or a member's marker file remains, and
// an existing store never gets a new cluster id.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { nanoid } from 'nanoid'
import { type ClusterConfig, configuredNodes, type NodeChanges } from '../../kubernetes/topology/index.js'
import { openFile } from '../../runtime/platform/index.js'
import { markFileOf, marksFolder } from '../../runtime/threads/index.js'
import { clusterIdOf, segmentHeaderBytes } from '../../store/wal/index.js'
import { type ClusterFacts, readFacts } from './data-dir.js'
import { kabukiCommand } from './format-shell-command.js'

export interface StoredCluster {
  /** The metadata to write back to cluster.json. */
  readonly facts: ClusterFacts
  readonly founders: readonly string[]
  /** The store members that have ever saved data, whether or not their files still exist. */
  readonly knownMembers: readonly string[]
}

export const initialMembersOf = (stores: number): string[] =>
  Array.from({ length: stores }, (_, at) => `control-${at}/store`)

/**
 * `requestedSize` is the number of members for a new store. It is 0 for an external etcd, and undefined if the caller
 * does not specify one. An existing store keeps its initial members, because members that disagree about them would
 * compute different quorums. Throws if the directory has store files but no metadata.
 */
export function readStoredCluster(dataDir: string, requestedSize?: number): StoredCluster {
  const existing = readFacts(dataDir)
  const marked = membersIn(marksFolder(dataDir)).filter(member => fs.existsSync(markFileOf(dataDir, member)))
  const withFiles = membersIn(path.join(dataDir, 'disks')).filter(member => filesOf(dataDir, member).length > 0)
  if (existing === undefined && marked.length + withFiles.length > 0)
    throw new Error(missingMetadataMessage(dataDir, withFiles))
  if (existing === undefined || existing.stores === 0) {
    const stores = requestedSize ?? 0
    const facts = { ...(existing ?? { id: nanoid(12), clockOffsetMs: 0, clusterMs: 0 }), stores, isNew: true } as const
    return { facts, founders: initialMembersOf(stores), knownMembers: [] }
  }
  if (requestedSize === 0) return { facts: existing, founders: [], knownMembers: [] }
  const founders = initialMembersOf(existing.stores ?? requestedSize ?? guessInitialSize(dataDir))
  if (existing.stores !== undefined)
    return {
      facts: existing,
      founders,
      knownMembers: [...new Set([...(existing.isNew === true ? [] : founders), ...marked])]
    }
  // Earlier releases wrote neither marker files nor the number of initial members. We record that number once the files
  // on disk confirm it.
  const knownMembers = [...new Set([...founders, ...marked, ...withFiles])]
  const isCertain = withFiles.length === founders.length && knownMembers.length === founders.length
  return { facts: isCertain ? { ...existing, stores: founders.length } : existing, founders, knownMembers }
}

/**
 * Infers the number of initial members from their folders and from their threads' log files, which outlive the folders.
 * If members were added later, this errs towards a larger quorum.
 */
function guessInitialSize(dataDir: string): number {
  const traces = (machine: string): string[] => [
    path.join(dataDir, 'disks', machine, 'store'),
    path.join(dataDir, 'logs', machine, 'store.log')
  ]
  const machines = [...namesIn(path.join(dataDir, 'disks')), ...namesIn(path.join(dataDir, 'logs'))]
  const numbers = machines
    .filter(machine => traces(machine).some(fs.existsSync))
    .map(machine => Number(/^control-(\d+)$/.exec(machine)?.[1] ?? -1))
  return Math.max(-1, ...numbers) + 1
}

/** Returns advice for the user when the store's members cannot form a quorum. */
export function storeAdvice(dataDir: string, { facts }: StoredCluster): string {
  const prefix =
    facts.stores === undefined ? 'If this cluster was made with another --stores, give that. Otherwise put' : 'Put'
  return (
    `${prefix} the files under ${path.join(dataDir, 'disks')} back, or start from a backup (\`kabuki store restore\`). ` +
    `\`${kabukiCommand('store save FILE --accept-loss', dataDir)}\` makes a backup of what is left. To start an empty cluster, delete ${dataDir}`
  )
}

/** Returns startup messages that explain why the cluster's nodes differ from the configured ones. */
export function nodeChangeLines(config: ClusterConfig, { added, removed }: NodeChanges, member?: number): string[] {
  const configured = new Set(configuredNodes(config, member).map(({ name }) => name))
  const more = added.map(({ name }) => name).filter(name => !configured.has(name))
  const fewer = removed.filter(name => configured.has(name))
  return [
    ...(more.length === 0 ? [] : [`with ${more.join(', ')}, added by \`kabuki node add\``]),
    ...(fewer.length === 0 ? [] : [`without ${fewer.join(', ')}, removed by \`kabuki node remove\``])
  ]
}

/** Returns the store address for each machine that has an entry in the folder. */
const membersIn = (folder: string): string[] => namesIn(folder).map(machine => `${machine}/store`)

const filesOf = (dataDir: string, member: string): string[] =>
  namesIn(path.join(dataDir, 'disks', member)).filter(name => /^(segment|snapshot)-\d+$/.test(name))

function namesIn(folder: string): string[] {
  try {
    return fs.readdirSync(folder).sort()
  } catch {
    return [] // A member that cannot read its folder reports that error itself.
  }
}

function missingMetadataMessage(dataDir: string, members: readonly string[]): string {
  const files = members.flatMap(member =>
    filesOf(dataDir, member).map(name => path.join(dataDir, 'disks', member, name))
  )
  const id = files.map(file => clusterIdOf(readSegmentHeader(file))).find(candidate => candidate !== undefined)
  const repairHint =
    id === undefined
      ? ''
      : `, or write {"id":"${id}"} into it, which sets the cluster's clock to this machine's (add "kubernetesVersion" unless it was 1.34)`
  return (
    `${path.join(dataDir, 'cluster.json')} is missing or damaged, but the directory has held a store${id === undefined ? '' : ` of cluster ${id}`}. ` +
    `Put the file back${repairHint}. To start an empty cluster, or to repeat a restore that did not finish, delete ${dataDir}`
  )
}

function readSegmentHeader(file: string): Uint8Array {
  const head = new Uint8Array(segmentHeaderBytes)
  using segment = openFile(file, 'r')
  return head.subarray(0, fs.readSync(segment.fd, head))
}

/**
 * Real containers use real file ownership in their volumes, while stand-ins record ownership in an index, so their
 * volumes are incompatible. This throws if the runtime changes between the two while the directory has any volume.
 */
export function withRuntime(stored: StoredCluster, { runtime }: ClusterConfig, dataDir: string): StoredCluster {
  const isReal = runtime === 'runc'
  if (runtime === 'simulated' || isReal === (stored.facts.hasRealVolumes === true)) return stored
  const namesIn = (...parts: string[]): readonly string[] => {
    const folder = path.join(dataDir, 'disks', ...parts)
    return fs.existsSync(folder) ? fs.readdirSync(folder) : []
  }
  if (!namesIn().some(machine => namesIn(machine, 'volumes').length > 0))
    return { ...stored, facts: { ...stored.facts, hasRealVolumes: isReal || undefined } }
  const [owners, preposition] = isReal ? ['stand-ins', 'without'] : ['real containers', 'with']
  throw new Error(
    `${dataDir} holds volumes of ${owners}: start it ${preposition} --runtime runc, or choose another --data-dir`
  )
}
