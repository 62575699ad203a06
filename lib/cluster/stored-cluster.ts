// Reads what a data directory records about its cluster, before the cluster starts.
//
// A directory whose store has served is never treated as new while cluster.json or a member's marker remains, and an existing store is
// never renamed.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { nanoid } from 'nanoid'
import { markFileOf, marksFolder } from '../runtime/threads/index.js'
import { clusterIdOf, segmentHeaderBytes } from '../store/wal/index.js'
import { type ClusterShape, noNodeChanges, workerIndex } from '../topology/index.js'
import { kabukiCommand } from './command-line.js'
import { type ClusterFacts, readFacts } from './data-dir.js'

export interface StoredCluster {
  /** To be written back. */
  readonly facts: ClusterFacts
  readonly founders: readonly string[]
  /** The members of the store that have saved something, whether or not their files are still there. */
  readonly knownMembers: readonly string[]
}

export const foundersOf = (stores: number): string[] => Array.from({ length: stores }, (_, at) => `control-${at}/store`)

/**
 * `asked`: how many members a new store is to have; 0: a real etcd keeps the cluster; absent: nobody says. A store that is there keeps
 * its founders, since members that disagree about them would count other majorities. Throws an Error that says what to do.
 */
export function readStoredCluster(dataDir: string, asked?: number): StoredCluster {
  const found = readFacts(dataDir)
  const marked = membersIn(marksFolder(dataDir)).filter(member => fs.existsSync(markFileOf(dataDir, member)))
  const withFiles = membersIn(path.join(dataDir, 'disks')).filter(member => filesOf(dataDir, member).length > 0)
  if (found === undefined && marked.length + withFiles.length > 0) throw new Error(withoutFacts(dataDir, withFiles))
  if (found === undefined || found.stores === 0) {
    const stores = asked ?? 0
    const facts = { ...(found ?? { id: nanoid(12), clockOffsetMs: 0, clusterMs: 0 }), stores, isNew: true } as const
    return { facts, founders: foundersOf(stores), knownMembers: [] }
  }
  if (asked === 0) return { facts: found, founders: [], knownMembers: [] }
  const founders = foundersOf(found.stores ?? asked ?? foundersGuessed(dataDir))
  if (found.stores !== undefined)
    return { facts: found, founders, knownMembers: [...new Set([...(found.isNew === true ? [] : founders), ...marked])] }
  // Earlier releases wrote neither marks nor the number of founders. The number is noted once the files agree with it.
  const knownMembers = [...new Set([...founders, ...marked, ...withFiles])]
  const isCertain = withFiles.length === founders.length && knownMembers.length === founders.length
  return { facts: isCertain ? { ...found, stores: founders.length } : found, founders, knownMembers }
}

/** Every member has a thread's log file too, which outlives its folder. If members were added, this errs towards a larger majority. */
function foundersGuessed(dataDir: string): number {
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

/** What to do about a store whose members cannot form a majority. */
export function storeAdvice(dataDir: string, { facts }: StoredCluster): string {
  const founded = facts.stores === undefined ? 'If this cluster was made with another --stores, give that. Otherwise put' : 'Put'
  return (
    `${founded} the files under ${path.join(dataDir, 'disks')} back, or start from a backup (\`kabuki store restore\`). ` +
    `\`${kabukiCommand('store save FILE --accept-loss', dataDir)}\` makes a backup of what is left. To start an empty cluster, delete ${dataDir}`
  )
}

/** Why a cluster that starts has other nodes than `--nodes` counts. */
export function nodeChangeLines({ nodes }: ClusterShape, { added, removed } = noNodeChanges): string[] {
  const more = added.map(({ name }) => name).filter(name => workerIndex(name) >= nodes)
  const fewer = removed.filter(name => workerIndex(name) < nodes)
  return [
    ...(more.length === 0 ? [] : [`with ${more.join(', ')}, added by \`kabuki node add\``]),
    ...(fewer.length === 0 ? [] : [`without ${fewer.join(', ')}, removed by \`kabuki node remove\``])
  ]
}

/** The addresses that the machines in that folder would give their stores. */
const membersIn = (folder: string): string[] => namesIn(folder).map(machine => `${machine}/store`)

const filesOf = (dataDir: string, member: string): string[] =>
  namesIn(path.join(dataDir, 'disks', member)).filter(name => /^(segment|snapshot)-\d+$/.test(name))

function namesIn(folder: string): string[] {
  try {
    return fs.readdirSync(folder).sort()
  } catch {
    return [] // If a member cannot read its folder, it says so itself.
  }
}

function withoutFacts(dataDir: string, members: readonly string[]): string {
  const files = members.flatMap(member => filesOf(dataDir, member).map(name => path.join(dataDir, 'disks', member, name)))
  const id = files.map(file => clusterIdOf(headOf(file))).find(one => one !== undefined)
  const mend =
    id === undefined
      ? ''
      : `, or write {"id":"${id}"} into it, which sets the cluster's clock to this machine's (add "kubernetesVersion" unless it was 1.34)`
  return (
    `${path.join(dataDir, 'cluster.json')} is missing or damaged, but the directory has held a store${id === undefined ? '' : ` of cluster ${id}`}. ` +
    `Put the file back${mend}. To start an empty cluster, or to repeat a restore that did not finish, delete ${dataDir}`
  )
}

function headOf(file: string): Uint8Array {
  const head = new Uint8Array(segmentHeaderBytes)
  const descriptor = fs.openSync(file, 'r')
  try {
    return head.subarray(0, fs.readSync(descriptor, head))
  } finally {
    fs.closeSync(descriptor)
  }
}

/**
 * Volumes of real containers have true owners, those of stand-ins an index: neither can use the other's. So a directory changes between the
 * two only while it has no volume. Throws an Error that says what to do.
 */
export function withRuntime(stored: StoredCluster, { runtime }: ClusterShape, dataDir: string): StoredCluster {
  const isReal = runtime === 'runc'
  if (runtime === 'simulated' || isReal === (stored.facts.hasRealVolumes === true)) return stored
  const namesIn = (...parts: string[]): readonly string[] => {
    const folder = path.join(dataDir, 'disks', ...parts)
    return fs.existsSync(folder) ? fs.readdirSync(folder) : []
  }
  if (!namesIn().some(machine => namesIn(machine, 'volumes').length > 0))
    return { ...stored, facts: { ...stored.facts, hasRealVolumes: isReal || undefined } }
  const [whose, how] = isReal ? ['stand-ins', 'without'] : ['real containers', 'with']
  throw new Error(`${dataDir} holds volumes of ${whose}: start it ${how} --runtime runc, or choose another --data-dir`)
}
