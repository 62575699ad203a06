// Derives the configuration of a whole-cluster run from its seed: the cluster's size, the clients' requests and the
// faults.

import { randomSubset } from '../../../../faults/index.js'
import { strandFault } from '../../../../faults/sim/index.js'
import { pick, type Random, seededRandom } from '../../../../runtime/std/index.js'
import { randomBetween } from '../random-values.js'
import type { RunOptions } from '../run-options-and-result.js'
import type { SimClusterConfig } from './cluster-actors.js'
import { managedKinds } from './managed-kinds/index.js'
import type { UserMix } from './user-operation-weights.js'

/** The faults that a person would try by hand. Each selects its target by its role in the cluster. */
export const componentFaultKinds = [
  'killStoreLeader',
  'powerOffStoreLeader',
  'killApiserver',
  'killScheduler',
  'killControllerManager',
  'killController',
  'killKubelet',
  'killWorker',
  'killControlMachine'
] as const
export type ComponentFaultKind = (typeof componentFaultKinds)[number]

export interface ClusterRunConfig {
  readonly seed: number
  readonly shape: SimClusterConfig
  readonly users: number
  readonly deploymentsMax: number // The limit applies to each user.
  readonly replicasMin: number
  readonly replicasMax: number
  /** The relative weights of the users' operations. */
  readonly mix: UserMix
  /** The names of the controller-managed kinds that users create (see `managedKinds`). */
  readonly kept: readonly string[]
  /** A user's average delay between a response and the next request. */
  readonly thinkMs: number
  readonly timeoutMs: number
  readonly journey: readonly ComponentFaultKind[]
  readonly journeyEveryMs: number
  /** If set, `killWorker` occurs only once, at this time, and lasts until all faults end. */
  readonly workerLostAtMs?: number
  readonly troubles: readonly string[]
  readonly troubleEveryMs: number
  /**
   * The machines whose disks may be corrupted. They must be a minority, or else acknowledged writes could legitimately
   * be lost.
   */
  readonly corruptible: readonly string[]
  /** The length of the run. Faults stop `calmMs` before its end, and the cluster must then converge. */
  readonly forMs: number
  readonly calmMs: number
  /** How soon after the last fault everything must have converged. */
  readonly recoveryMs: number
  /**
   * Extra actor arguments, keyed by actor name or by address. They override the arguments from the cluster's topology.
   */
  readonly args: Readonly<Record<string, Readonly<Record<string, unknown>>>>
  readonly syncUs: number
  /**
   * The number of store machines that stay faulty while the majority recovers. `strandedFirst` is the index of the
   * first of them.
   */
  readonly stranded: number
  readonly strandedFirst: number
  /** Whether the run includes a client that caches objects with informers, as controllers do. */
  readonly holds: boolean
  /** Whether the run includes a client that creates CRDs whose objects cannot be listed. */
  readonly defines: boolean
  /** The average interval between one evictor's evictions. 0 means no evictions. */
  readonly evictEveryMs: number
  readonly strikes: readonly number[] | undefined
  readonly watchersMax: number
  /** The limit on the users' operations. */
  readonly operationsMax: number
}

const otherFaults = [
  'pause',
  'partition',
  'cut',
  'slow',
  'lose',
  'drift',
  'jump',
  'slow-disk',
  'fill-disk',
  'fail-disk',
  'corrupt-disk'
]

/**
 * The faults that ignore roles. Machines are only killed by role. Message duplication and reordering are left out,
 * because connections hide both.
 */
const generalFaults = ['kill-thread', ...otherFaults]

export const clusterFaults: readonly string[] = ['kill', ...otherFaults, strandFault]

const isComponentFault = (name: string): boolean => componentFaultKinds.some(kind => kind === name)

const requestedComponentFaults = (names: readonly string[]): ComponentFaultKind[] =>
  componentFaultKinds.filter(kind => names.includes(kind) || names.includes('kill'))

const kindsMin = 2 // At least this many component faults and this many general faults are enabled.
/**
 * The fraction of runs that always enable `killWorker`, whose long outages cause taint-based evictions. Other runs may
 * enable it at random.
 */
const workerOutageShare = 0.5
const strandShare = 0.4 // The fraction of multi-member runs in which a minority of the stores heals last.
/**
 * As in client-go, an informer backs off for up to a minute before it watches again. If its API server has restarted
 * meanwhile, the watch has expired, and the informer backs off once more before it lists.
 */
const informerRecoveryMsMax = 2 * 60_000
const reconcileMsMax = 30_000 // The time for the components' work, once their caches are current.
const usersMax = 4
// The fraction of runs with the informer client, which costs as much as two controllers.
const informerCheckShare = 0.25
const unlistableCrdShare = 0.3 // The fraction of runs with the client that creates CRDs whose objects cannot be listed.
const evictionRunEvery = 4 // This is not drawn, so that every range of seeds has its share of these runs.
export const clusterDurationMs = 60_000

export function generateClusterRunConfig(seed: number, options: RunOptions = {}): ClusterRunConfig {
  const config = drawConfig(seed, options)
  const choosesFaults = options.faults === undefined && options.plan === undefined
  return choosesFaults && seed % evictionRunEvery === 0 ? withLostWorker(config) : config
}

/**
 * An eviction needs a healthy node, and a controller manager that leads for a grace period and a toleration. Random
 * faults rarely leave both, because each new leader first waits for the old Lease.
 */
function withLostWorker(config: ClusterRunConfig): ClusterRunConfig {
  const endsLeadership: readonly ComponentFaultKind[] = [
    'killControllerManager',
    'killControlMachine',
    'powerOffStoreLeader'
  ]
  const isEnabled = (kind: ComponentFaultKind): boolean =>
    config.journey.includes(kind) && !endsLeadership.includes(kind)
  return {
    ...config,
    shape: { ...config.shape, nodes: Math.max(2, config.shape.nodes) },
    journey: componentFaultKinds.filter(kind => kind === 'killWorker' || isEnabled(kind)),
    journeyEveryMs: 8_000,
    troubleEveryMs: 10_000,
    workerLostAtMs: 10_000
  }
}

function drawConfig(seed: number, options: RunOptions): ClusterRunConfig {
  const random = seededRandom(seed ^ 0x436c7573)
  const { faults } = options
  const stores = pick(random, [1, 3, 3, 5])
  const hasWorkerOutage = random() < workerOutageShare
  const others = randomSubset(random, componentFaultKinds, kindsMin)
  const componentFaults = componentFaultKinds.filter(
    kind => others.includes(kind) || (hasWorkerOutage && kind === 'killWorker')
  )
  const randomFaults = randomSubset(random, generalFaults, kindsMin)
  const enabledFaults = faults?.filter(name => !isComponentFault(name)) ?? randomFaults
  const minoritySize = randomBetween(random, 1, Math.max(1, (stores - 1) >> 1))
  const strandsMinority = random() < strandShare
  return {
    seed,
    shape: {
      nodes: pick(random, [1, 2, 3, 3, 3, 4]),
      stores,
      apiservers: pick(random, [1, 2]),
      controllerManagers: pick(random, [1, 2]),
      schedulers: pick(random, [1, 1, 2]),
      runtime: 'simulated',
      unknownImages: 'simulate',
      nodeGraceMs: 10_000
    },
    users: Math.min(randomBetween(random, 2, usersMax), options.clients ?? usersMax),
    deploymentsMax: 2,
    replicasMin: 0,
    replicasMax: 5,
    mix: generateUserMix(random, seed),
    kept: managedKinds.map(({ name }) => name),
    // For the same CPU time, many lightly loaded seeds find more bugs than a few heavily loaded ones.
    thinkMs: pick(random, [800, 1600, 3200]),
    timeoutMs: pick(random, [2_000, 10_000]),
    journey: faults === undefined ? componentFaults : requestedComponentFaults(faults),
    journeyEveryMs: pick(random, [2_000, 4_000, 8_000]),
    troubles: enabledFaults,
    troubleEveryMs: pick(random, [1_500, 4_000, 10_000]),
    corruptible: Array.from({ length: (stores - 1) >> 1 }, (_, index) => `control-${stores - 1 - index}`),
    forMs: options.forMs ?? clusterDurationMs,
    calmMs: 10_000,
    recoveryMs: informerRecoveryMsMax + reconcileMsMax,
    args: {
      store: {
        // These limits are far below the defaults, so that snapshots and log rotation happen within seconds.
        snapshots: { entriesMax: pick(random, [30, 100, 400]), bytesMax: pick(random, [262_144, 1 << 20]) },
        segmentBytesMax: pick(random, [16_384, 131_072, 1 << 20]),
        raft: { tailEntriesMax: pick(random, [5, 20, 100]) },
        ...(random() < 0.3 ? { compactEveryMs: 15_000 } : {})
      }
    },
    syncUs: pick(random, [500, 5_000, 20_000]),
    stranded: stores > 1 && (faults?.includes(strandFault) ?? strandsMinority) ? minoritySize : 0,
    strandedFirst: randomBetween(random, 1, Math.max(1, stores - 1)),
    ...generateExtraClients(seed),
    strikes: options.strikes,
    watchersMax: options.watchers ?? Number.POSITIVE_INFINITY,
    operationsMax: options.operations ?? Number.POSITIVE_INFINITY,
    ...options.plan
  }
}

/**
 * Decides which clients run besides the users. Each uses its own random generator, so that adding one does not change
 * the rest of a seed's configuration.
 */
const generateExtraClients = (seed: number): Pick<ClusterRunConfig, 'holds' | 'defines' | 'evictEveryMs'> => ({
  holds: seededRandom(seed ^ 0x486f6c64)() < informerCheckShare,
  defines: seededRandom(seed ^ 0x44656669)() < unlistableCrdShare,
  evictEveryMs: pick(seededRandom(seed ^ 0x45766963), [0, 0, 1_000, 4_000])
})

const generatePolicyMix = (random: Random): Pick<UserMix, 'gear' | 'quota' | 'role'> => ({
  gear: pick(random, [0, 0, 20, 60]),
  quota: pick(random, [0, 0, 10]),
  role: pick(random, [0, 0, 20])
})

function generateUserMix(random: Random, seed: number): UserMix {
  return {
    deployment: pick(random, [20, 40, 80]),
    service: pick(random, [10, 20]),
    own: pick(random, [20, 40, 80]),
    count: pick(random, [20, 45, 90]),
    share: pick(random, [15, 30, 60]),
    list: pick(random, [0, 25, 50]),
    get: pick(random, [0, 20, 40]),
    // These weights use separate random generators, so that they do not affect the other values of a seed.
    dependent: pick(seededRandom(seed ^ 0x4f776e73), [0, 10, 40]),
    managed: pick(seededRandom(seed ^ 0x4b656570), [0, 10, 40]),
    ...generatePolicyMix(seededRandom(seed ^ 0x4c617773))
  }
}
