// Derives the configuration of a store run from its seed: the members and their settings, the clients and the faults.
// The workload supplies the requests.
//
// Rates and limits vary between seeds by orders of magnitude, and each run disables about half of the possible events.
// If everything were enabled at once, no single scenario would be explored in depth.

import { variantsOf } from '../../../../faults/index.js'
import { strandFault } from '../../../../faults/sim/index.js'
import { diskDefaults } from '../../../../runtime/sim/index.js'
import { forkSeed, integerBelow, pick, type Random, seededRandom } from '../../../../runtime/std/index.js'
import type { AuthLoad } from '../auth/operation-generator.js'
import type { LeaseLoad } from '../lease/client.js'
import { randomBetween } from '../random-values.js'
import type { RunOptions } from '../run-options-and-result.js'

/** The relative weights of a store client's operations. */
export interface StoreMix {
  readonly put: number
  readonly compareAndSwap: number
  /** A transaction that reads all keys and writes one or two. */
  readonly txn: number
  /** A transaction that compares several keys and changes them in both branches. */
  readonly multi: number
  /** A transaction with one or two levels of nested transactions. */
  readonly nested: number
  readonly delete: number
  readonly range: number
  readonly oldRange: number
  /** A range with a random combination of sort options, revision bounds and a limit. */
  readonly sortedRange: number
  readonly serializable: number
  readonly revision: number
  readonly compact: number
  /** Raises an alarm and clears all alarms later. Until then, the store rejects writes that add data, or all writes. */
  readonly alarm: number
}

/** The probability that a watcher has each trait. The traits are chosen independently. */
export interface WatcherMix {
  readonly narrow: number // Watches a single key instead of all keys.
  readonly slow: number // Sometimes stops reading, so that its stream runs out of flow-control credit.
  readonly roaming: number // Switches to another member every few seconds.
  readonly fromStart: number // Starts at the first revision instead of the current one.
}

/** The part of a run's configuration that the workload generates: its clients and their requests. */
export interface StoreLoad {
  readonly clients: number
  /**
   * The number of read-only clients. They read often, to catch stale reads from a leader that does not know that it was
   * deposed.
   */
  readonly readers: number
  readonly watchers: number
  readonly keys: number
  readonly valueBytesMax: number
  readonly mix: StoreMix
  readonly watcherMix: WatcherMix
  /** The operations per simulated second, over all clients. */
  readonly perSecond: number
  /**
   * Enables the lease clients. No other client may write, because lease expiries create revisions that belong to no
   * recorded operation.
   */
  readonly leases?: LeaseLoad
  /** Enables the clients that exercise users and roles. No other client may write. */
  readonly auth?: AuthLoad
  /** The average interval between membership changes. If it is unset, the membership is fixed. */
  readonly movesEveryMs?: number
  /** The fraction of membership changes that replace several members at once. The default is 0. */
  readonly replaceShare?: number
  /**
   * Lower limits for workloads that write little: the log entries between two snapshots, and the entries retained after
   * a snapshot.
   */
  readonly logLimits?: { readonly snapshotEntriesMax: number; readonly tailEntriesMax: number }
}

export interface StoreRunConfig extends StoreLoad {
  readonly seed: number
  /**
   * A per-workload value that is mixed into the seed, so that each workload gets a different configuration from the
   * same seed.
   */
  readonly salt: number
  readonly members: readonly string[]
  readonly timeoutMs: number
  /** The interval at which crashed members are restarted, as a supervisor would do. */
  readonly restartMs: number
  /** How long faults are injected. */
  readonly safetyMs: number
  /** How soon members must accept writes again, both after a majority has healed and after all faults have ended. */
  readonly recoveryMs: number
  /**
   * The number of members that stay faulty while the majority recovers. `strandedFirst` is the index of the first of
   * them.
   */
  readonly stranded: number
  readonly strandedFirst: number
  /** The names of the faults, of whose variants a seed enables at least `troublesMin`. */
  readonly troubles: readonly string[]
  readonly troublesMin: number
  readonly troubleEveryMs: number
  readonly troubleLastsMsMax: number
  /** The fraction of single-machine faults that target the leader. The others target any machine. */
  readonly leaderShare: number
  readonly corruptible: readonly string[]
  /** The average duration of a disk sync. */
  readonly syncUs: number
  /** Whether clients reach the members over the faulty network. Otherwise network faults do not affect them. */
  readonly remoteClients: boolean
  /** The arguments of the store actors, apart from the member list. */
  readonly args: Readonly<Record<string, unknown>>
  readonly strikes: readonly number[] | undefined
  /** Upper limits on the clients (including readers), the watchers and the operations of the run. */
  readonly clientsMax: number
  readonly watchersMax: number
  readonly operationsMax: number
}

const clusterId = 'chaos'
const recoveryMs = 15_000
export const storeDurationMs = 12_000
const slowSyncUs = 20_000 // With syncs this slow, a crash often interrupts a write.
const faultKindsMin = 3
const faultDurationMsMax = 6_000
const strandShare = 0.4 // The fraction of multi-member runs in which a minority heals last.
const unlimited = Number.POSITIVE_INFINITY

/**
 * These workloads send datagrams. `duplicate` is left out, because it would make every failure indeterminate: a
 * rejected copy of a request may follow one that was handled.
 */
export const storeFaults: readonly string[] = [
  ...['kill', 'pause', 'partition', 'cut', 'slow', 'lose', 'reorder', 'skew', 'drift', 'jump'],
  ...['slow-disk', 'fill-disk', 'fail-disk', 'corrupt-disk', strandFault]
]

/** Returns whether a named fault destroys data that was already synced. */
export const isDiskDamage = (name: string): boolean => variantsOf([name])[0]?.action === 'corrupt-disk'

export function generateStoreRunConfig(
  seed: number,
  salt: number,
  generateLoad: (random: Random) => StoreLoad,
  options: RunOptions
): StoreRunConfig {
  const random = seededRandom(seed ^ salt)
  const load = generateLoad(seededRandom(forkSeed(random)))
  const size = pick(random, [1, 1, 3, 3, 3, 3, 3, 5, 5, 5])
  const members = Array.from({ length: size }, (_, index) => `control-${index}/store`)
  // At most a minority of the disks may be corrupted. Otherwise acknowledged writes could legitimately be lost.
  const minority = (size - 1) >> 1
  const changesMembership = load.movesEveryMs !== undefined
  // Corrupt at most one disk if the membership can shrink.
  const corruptibleCount = changesMembership ? Math.min(1, minority) : minority
  const corruptible = members.slice(size - corruptibleCount).map(member => member.split('/')[0] as string)
  const strandedCount = randomBetween(random, 1, Math.max(1, minority))
  const first = integerBelow(random, size)
  const strandsByDefault = random() < strandShare
  const sync = pick(random, [diskDefaults.syncUs, diskDefaults.syncUs, slowSyncUs])
  const strands = minority > 0 && (options.faults?.includes(strandFault) ?? strandsByDefault)
  const allowedFaults = (options.faults ?? [...storeFaults, 'loseFiles']).filter(
    fault => !isDiskDamage(fault) || minority > 0
  )
  return {
    ...load,
    seed,
    salt,
    members,
    timeoutMs: pick(random, [300, 1000, 3000]),
    restartMs: pick(random, [50, 300, 1500]),
    safetyMs: options.forMs ?? storeDurationMs,
    recoveryMs,
    stranded: strands ? strandedCount : 0,
    strandedFirst: first,
    troubles: allowedFaults,
    troublesMin: options.faults === undefined ? faultKindsMin : unlimited,
    troubleEveryMs: pick(random, [150, 400, 1000]),
    troubleLastsMsMax: faultDurationMsMax,
    leaderShare: pick(random, [0, 0, 0.5]),
    corruptible,
    syncUs: options.faults === undefined ? sync : diskDefaults.syncUs,
    remoteClients: random() < 0.5,
    args: {
      clusterId,
      requestTimeoutBaseMs: 0, // A write that only waits for its timeout finds no bug.
      ...withLogLimits(generateStoreArgs(random), load.logLimits),
      ...(load.leases === undefined ? {} : { leaseCheckpointEveryMs: load.leases.checkpointEveryMs })
    },
    strikes: options.strikes,
    clientsMax: options.clients ?? unlimited,
    watchersMax: options.watchers ?? unlimited,
    operationsMax: options.operations ?? unlimited,
    ...options.plan
  }
}

const storeTimings = [
  { heartbeatIntervalMs: 40, electionTimeoutMs: 200 },
  { heartbeatIntervalMs: 40, electionTimeoutMs: 200 },
  { heartbeatIntervalMs: 80, electionTimeoutMs: 400 },
  { heartbeatIntervalMs: 100, electionTimeoutMs: 500 },
  { heartbeatIntervalMs: 100, electionTimeoutMs: 1_000 }
]

/** Generates limits far below the defaults, so that snapshots and log rotation happen within seconds. */
function generateStoreArgs(random: Random) {
  const snapshots = { entriesMax: pick(random, [10, 40, 150, 1000]), bytesMax: pick(random, [4096, 65536, 1 << 20]) }
  return {
    snapshots,
    segmentBytesMax: pick(random, [1024, 8192, 65536, 1 << 20]),
    raft: {
      // If snapshots are rare, a low limit makes Raft trim its log without one.
      logBytesMin: snapshots.entriesMax === 1000 ? 4096 : 1 << 20,
      tailEntriesMax: pick(random, [0, 5, 50, 1000]),
      appendBytesMax: pick(random, [200, 4096, 1 << 20]),
      inflightMessagesMax: pick(random, [1, 4, 256]),
      committedBytesMax: pick(random, [100, 8 << 20])
    },
    // A run lasts seconds, so only short timeouts give it dozens of elections.
    ...pick(random, storeTimings),
    ...(random() < 0.3 ? { compactEveryMs: pick(random, [500, 2000]) } : {}),
    // The smaller the disk reserve, the sooner a full disk affects the store.
    roomBytes: pick(random, [8 << 10, 64 << 10, 2 << 20])
  }
}

function withLogLimits(
  args: ReturnType<typeof generateStoreArgs>,
  limits: StoreLoad['logLimits']
): ReturnType<typeof generateStoreArgs> {
  if (limits === undefined) return args
  const { snapshotEntriesMax: entriesMax, tailEntriesMax } = limits
  return { ...args, snapshots: { ...args.snapshots, entriesMax }, raft: { ...args.raft, tailEntriesMax } }
}
