// Defines the workloads that the mutation tests run. Each names a runner, which returns the violations for a seed, and
// its settings.
//
// A workload combines load, limits and faults so that one class of bugs appears quickly. The unmodified code passes
// every workload.

import type { ClusterRunConfig, StoreMix, StoreRunConfig } from '../../lib/tools/sim-command/workloads/index.js'
import type { RaftFuzzOptions } from '../unit/store/raft/fuzzer.js'
import type { ClusterPlan } from './cluster-seed.js'
import type { NodePlan } from './node-seed.js'
import type { RequestReplyPlan } from './request-reply-seed.js'

/** The part of a runner's result that the mutation tests read. */
export interface RunnerResult {
  readonly violations: readonly { readonly guarantee: string; readonly excerpt: string }[]
}

/** The runner modules. Each exports `runSeed`, which takes a seed and overrides and returns a `RunnerResult`. */
export const runners = {
  raft: 'test/mutation/raft-seed.ts',
  'request-reply': 'test/mutation/request-reply-seed.ts',
  store: 'test/mutation/store-seed.ts',
  lease: 'test/mutation/lease-seed.ts',
  auth: 'test/mutation/auth-seed.ts',
  node: 'test/mutation/node-seed.ts',
  cluster: 'test/mutation/cluster-seed.ts'
} as const

interface WorkloadFor<R extends keyof typeof runners, Overrides> {
  readonly runner: R
  readonly overrides: Partial<Overrides>
}
export type MutationWorkload =
  | WorkloadFor<'raft', RaftFuzzOptions>
  | WorkloadFor<'request-reply', RequestReplyPlan>
  | WorkloadFor<'store', StoreRunConfig>
  | WorkloadFor<'lease', StoreRunConfig>
  | WorkloadFor<'auth', StoreRunConfig>
  | WorkloadFor<'node', NodePlan>
  | WorkloadFor<'cluster', ClusterPlan>

const shortTimeouts = { heartbeatTicks: 1, electionTicks: 3, electionJitterTicks: 4 }
const zoo = { clusterId: 'zoo', heartbeatIntervalMs: 80, electionTimeoutMs: 400 }

const compactionMix: StoreMix = {
  put: 4,
  compareAndSwap: 0,
  txn: 1,
  multi: 0,
  delete: 5,
  range: 2,
  oldRange: 3,
  serializable: 0,
  revision: 0,
  compact: 1,
  nested: 0,
  sortedRange: 0,
  alarm: 0
}

const queryMix: StoreMix = {
  put: 2,
  compareAndSwap: 0,
  txn: 0,
  multi: 0,
  delete: 1,
  range: 0,
  oldRange: 0,
  serializable: 0,
  revision: 0,
  compact: 0,
  nested: 5,
  sortedRange: 3,
  alarm: 0
}

const alarmMix: StoreMix = { ...queryMix, put: 3, delete: 3, range: 1, nested: 0, sortedRange: 0, alarm: 0.3 }

const smallCluster = {
  nodes: 1,
  stores: 3,
  controllerManagers: 1,
  schedulers: 1,
  runtime: 'simulated',
  unknownImages: 'simulate',
  nodeGraceMs: 10_000
} as const

const deploymentMix: ClusterRunConfig['mix'] = {
  deployment: 100,
  service: 0,
  own: 0,
  count: 0,
  share: 0,
  list: 0,
  get: 0
}

const managedKindsMix: ClusterRunConfig['mix'] = { ...deploymentMix, deployment: 0, managed: 100 }

/** Makes the controllers lag. Their watches are delayed, and their API server is behind a slow link. */
const laggingControllers: Partial<ClusterPlan> = {
  lag: { resource: 'pods,persistentvolumes', delayMs: 400 },
  shape: { ...smallCluster, nodes: 2, stores: 1, apiservers: 2 },
  args: { 'controller-manager': { apiservers: ['control-1/apiserver', 'control-0/apiserver'] } },
  holds: false,
  stranded: 0,
  evictEveryMs: 0,
  users: 3,
  mix: managedKindsMix,
  thinkMs: 200,
  timeoutMs: 2000,
  forMs: 7000,
  calmMs: 1000,
  journey: [],
  troubles: ['slow'],
  troubleEveryMs: 150
}

/** The base settings of the lease and auth workloads, with three members and clients that are never partitioned. */
const threeMembers = {
  members: ['control-0/store', 'control-1/store', 'control-2/store'],
  stranded: 0,
  safetyMs: 12_000,
  leaderShare: 0.9,
  restartMs: 50,
  remoteClients: false,
  timeoutMs: 1000
}

export const mutationWorkloads = {
  // This runs actors that send requests, reply late, crash and restart.
  requestReply: {
    runner: 'request-reply',
    overrides: {
      forMs: 5000,
      troubles: ['crashActor', 'crashThread', 'crashMachine', 'slow', 'lose', 'pauseThread'],
      troubleEveryMs: 100,
      troubleLastsMsMax: 200
    }
  },
  // This runs Raft nodes under random faults, checked after every event.
  raftFaults: {
    runner: 'raft',
    overrides: {}
  },
  // This runs Raft nodes that hold constant elections, crash while saving and restart immediately.
  raftElections: {
    runner: 'raft',
    overrides: {
      size: 3,
      crashes: 0,
      restarts: 0.5,
      cuts: 0,
      hints: 0.3,
      loss: 0,
      disorder: 1,
      tears: 0.3,
      limits: shortTimeouts
    }
  },
  // This runs Raft nodes that send one entry at a time and whose leaders soon crash or are isolated, as in figure 8 of
  // the Raft paper.
  raftLeaderFailures: {
    runner: 'raft',
    overrides: {
      size: 3,
      crashes: 0,
      restarts: 0.1,
      cuts: 0.02,
      hints: 0.05,
      coups: 0.03,
      loss: 0.02,
      disorder: 1,
      limits: { ...shortTimeouts, appendBytesMax: 1, inflightMessagesMax: 1 }
    }
  },
  // This runs Raft nodes with membership changes, lost disks and leadership transfers.
  raftMembership: {
    runner: 'raft',
    overrides: { size: 3, spares: 8, changes: 0.1, losses: 0.01, transfers: 0.01, coups: 0.002 }
  },
  // This runs Raft nodes that replace several members at once while leaders crash or are isolated.
  raftJointConsensus: {
    runner: 'raft',
    overrides: { size: 3, spares: 8, changes: 0.2, joints: 0.8, transfers: 0.01, coups: 0.005, leaves: true }
  },
  // This runs stores that repeatedly replace several members at once.
  memberReplacements: {
    runner: 'store',
    overrides: { movesEveryMs: 100, replaceShare: 0.8, safetyMs: 8000 }
  },
  // This runs stores whose members are added, promoted and removed, ten times a second.
  membershipChanges: {
    runner: 'store',
    overrides: { movesEveryMs: 100, safetyMs: 8000 }
  },
  // This runs the default store workloads, for 8 s.
  store: { runner: 'store', overrides: { safetyMs: 8000 } },
  // This runs stores whose leaders are repeatedly isolated, lose power or have slow clocks.
  leaderFailures: {
    runner: 'store',
    overrides: {
      safetyMs: 8000,
      troubles: ['isolate', 'powerLoss', 'drift'],
      troubleEveryMs: 300,
      troubleLastsMsMax: 2000,
      leaderShare: 0.7,
      restartMs: 50,
      readers: 3,
      remoteClients: false,
      timeoutMs: 1000
    }
  },
  // This runs stores that lose power on slow disks, with a snapshot every few entries.
  snapshotPowerLoss: {
    runner: 'store',
    overrides: {
      safetyMs: 8000,
      troubles: ['powerLoss', 'crashMachine', 'isolate'],
      troubleEveryMs: 200,
      troubleLastsMsMax: 1000,
      restartMs: 50,
      syncUs: 20_000,
      args: {
        ...zoo,
        snapshots: { entriesMax: 5, bytesMax: 4096 },
        segmentBytesMax: 1024,
        raft: { tailEntriesMax: 0 }
      }
    }
  },
  // This runs stores that crash and whose disks are sometimes full.
  fullDisks: {
    runner: 'store',
    overrides: {
      safetyMs: 8000,
      troubles: ['fullDisk', 'crashMachine'],
      troubleEveryMs: 200,
      troubleLastsMsMax: 2000,
      restartMs: 50,
      valueBytesMax: 1024,
      args: { ...zoo, roomBytes: 8192 }
    }
  },
  // This runs three store members whose disks fill up, often all at once, and one of which is never healed.
  manyFullDisks: {
    runner: 'store',
    overrides: {
      members: ['control-0/store', 'control-1/store', 'control-2/store'],
      stranded: 1,
      safetyMs: 6000,
      troubles: ['fullDisk'],
      troubleEveryMs: 100,
      troubleLastsMsMax: 6000,
      valueBytesMax: 1024,
      args: { ...zoo, roomBytes: 8192 }
    }
  },
  // This runs stores that lose power on slow disks, often in the middle of a large save.
  largeWritePowerLoss: {
    runner: 'store',
    overrides: {
      safetyMs: 8000,
      troubles: ['powerLoss', 'isolate', 'lose'],
      troubleEveryMs: 200,
      troubleLastsMsMax: 1000,
      leaderShare: 0.3,
      restartMs: 50,
      syncUs: 20_000,
      valueBytesMax: 1024
    }
  },
  // This runs stores whose leaders have slow clocks and are isolated from their peers but not from readers.
  isolatedLeaders: {
    runner: 'store',
    overrides: {
      members: ['control-0/store', 'control-1/store', 'control-2/store'],
      stranded: 0,
      safetyMs: 8000,
      troubles: ['isolate', 'drift'],
      troubleEveryMs: 400,
      troubleLastsMsMax: 3000,
      leaderShare: 0.9,
      readers: 4,
      remoteClients: false,
      timeoutMs: 1000
    }
  },
  // This runs five store members with clock drift, partitioned from each other but not from readers.
  partitions: {
    runner: 'store',
    overrides: {
      members: [0, 1, 2, 3, 4].map(at => `control-${at}/store`),
      stranded: 0,
      safetyMs: 16_000,
      troubles: ['partition', 'drift'],
      troubleEveryMs: 400,
      troubleLastsMsMax: 2000,
      readers: 8,
      remoteClients: false,
      timeoutMs: 1000
    }
  },
  // This runs stores whose clients delete and compact a lot, and read and watch what was just compacted.
  compactions: {
    runner: 'store',
    overrides: {
      safetyMs: 6000,
      keys: 4,
      watchers: 6,
      mix: compactionMix,
      troubles: ['crashActor', 'isolate', 'slow']
    }
  },
  // This runs stores whose clients nest transactions and read ranges in various sort orders.
  queries: {
    runner: 'store',
    overrides: { safetyMs: 4000, keys: 5, mix: queryMix, troubles: ['crashActor'], perSecond: 100 }
  },
  // This runs stores that crash often, take a snapshot every few entries, and raise and clear alarms.
  alarms: {
    runner: 'store',
    overrides: {
      members: ['control-0/store', 'control-1/store', 'control-2/store'],
      stranded: 0,
      safetyMs: 6000,
      clients: 6,
      mix: alarmMix,
      troubles: ['crashActor', 'crashMachine'],
      troubleEveryMs: 200,
      troubleLastsMsMax: 500,
      restartMs: 50,
      perSecond: 200,
      args: { ...zoo, snapshots: { entriesMax: 5, bytesMax: 4096 }, raft: { tailEntriesMax: 0 } }
    }
  },
  // This runs stores with disk corruption on one member, while members crash or are isolated.
  diskCorruption: {
    runner: 'store',
    overrides: {
      members: ['control-0/store', 'control-1/store', 'control-2/store'],
      stranded: 0,
      corruptible: ['control-2'],
      safetyMs: 8000,
      troubles: ['corrupt', 'isolate', 'crashMachine'],
      troubleEveryMs: 250,
      troubleLastsMsMax: 1000,
      restartMs: 50
    }
  },
  // This runs stores with lost files on one member, while members crash or are isolated.
  lostFiles: {
    runner: 'store',
    overrides: {
      members: ['control-0/store', 'control-1/store', 'control-2/store'],
      stranded: 0,
      corruptible: ['control-2'],
      safetyMs: 8000,
      troubles: ['loseFiles', 'isolate', 'crashMachine'],
      troubleEveryMs: 250,
      troubleLastsMsMax: 1000,
      restartMs: 50
    }
  },
  // This runs stores with one-second leases, whose leaders are slow, crash or are isolated.
  leases: {
    runner: 'lease',
    overrides: {
      ...threeMembers,
      troubles: ['slow', 'crashActor', 'isolate'],
      troubleEveryMs: 400,
      troubleLastsMsMax: 4000,
      leases: {
        clients: 12,
        ttlSecondsMax: 1,
        thinkMs: 40,
        revoke: 0.02,
        neglect: 0.2,
        checkpointEveryMs: 300_000,
        lastMoment: 0.15,
        onlookers: 0,
        meddle: 0.15
      }
    }
  },
  // This runs stores with one-second leases, whose leaders have slow clocks and are isolated from their peers but not
  // from lease holders.
  isolatedLeaseLeaders: {
    runner: 'lease',
    overrides: {
      ...threeMembers,
      troubles: ['isolate', 'drift'],
      troubleEveryMs: 400,
      troubleLastsMsMax: 5000,
      leases: {
        clients: 6,
        ttlSecondsMax: 1,
        thinkMs: 30,
        revoke: 0.2,
        neglect: 0.1,
        checkpointEveryMs: 300_000,
        lastMoment: 0,
        onlookers: 12,
        meddle: 0
      },
      timeoutMs: 300
    }
  },
  // This runs stores whose leaders die every few seconds, after a checkpoint of every lease.
  leaseCheckpoints: {
    runner: 'lease',
    overrides: {
      ...threeMembers,
      troubles: ['crashActor', 'powerLoss'],
      safetyMs: 24_000,
      troubleEveryMs: 4000,
      troubleLastsMsMax: 300,
      leases: {
        clients: 16,
        ttlSecondsMax: 6,
        thinkMs: 100,
        revoke: 0,
        neglect: 0,
        checkpointEveryMs: 1000,
        lastMoment: 0.35,
        onlookers: 0,
        meddle: 0
      },
      args: { ...zoo, leaseCheckpointEveryMs: 2500 }
    }
  },
  // This runs stores whose administrators constantly grant and revoke permissions, and whose members recover from
  // snapshots.
  permissions: {
    runner: 'auth',
    overrides: {
      ...threeMembers,
      safetyMs: 8_000,
      troubles: ['slow', 'crashMachine', 'isolate'],
      troubleEveryMs: 400,
      troubleLastsMsMax: 2000,
      leaderShare: 0.3,
      auth: {
        administrators: 3,
        users: 3,
        clients: 8,
        roles: 3,
        thinkMs: 20,
        administratorThinkMs: 60,
        certificates: 0.4,
        nobodies: 0.1,
        mix: { role: 6, permission: 6, password: 2, user: 1, roles: 1, switch: 1, query: 2 }
      },
      args: { ...zoo, snapshots: { entriesMax: 20, bytesMax: 65_536 }, raft: { tailEntriesMax: 0 } }
    }
  },
  // This runs two apiservers, one node and many users; apiservers and store leaders die, and all are cut off now and
  // then.
  apiservers: {
    runner: 'cluster',
    overrides: {
      shape: { ...smallCluster, apiservers: 2 },
      holds: false,
      stranded: 0,
      users: 6,
      deploymentsMax: 1,
      replicasMax: 1,
      thinkMs: 100,
      timeoutMs: 2000,
      forMs: 25_000,
      calmMs: 2000,
      journey: ['killApiserver', 'killStoreLeader', 'powerOffStoreLeader'],
      journeyEveryMs: 2000,
      troubles: ['isolate', 'oneWay', 'slow'],
      troubleEveryMs: 1500
    }
  },
  // This kills the store's leader while many writes wait for slow disks, so that their outcomes are unknown.
  interruptedWrites: {
    runner: 'cluster',
    overrides: {
      shape: { ...smallCluster, apiservers: 2 },
      holds: false,
      stranded: 0,
      users: 12,
      deploymentsMax: 1,
      replicasMax: 1,
      thinkMs: 50,
      timeoutMs: 10_000,
      forMs: 15_000,
      calmMs: 2000,
      syncUs: 20_000,
      journey: ['killStoreLeader'],
      journeyEveryMs: 2000,
      troubles: [],
      troubleEveryMs: 1500
    }
  },
  // This runs one API server, and many users who update, delete and create shared objects.
  sharedObjects: {
    runner: 'cluster',
    overrides: {
      shape: { ...smallCluster, stores: 1, apiservers: 1 },
      holds: false,
      stranded: 0,
      users: 6,
      mix: { deployment: 0, service: 0, own: 0, count: 50, share: 100, list: 0, get: 0 },
      thinkMs: 50,
      timeoutMs: 2000,
      forMs: 7000,
      calmMs: 1000,
      journey: [],
      troubles: []
    }
  },
  // This runs a cluster without faults, with custom resource definitions that are deleted immediately or cannot be
  // converted.
  customResources: {
    runner: 'cluster',
    overrides: {
      shape: { ...smallCluster, stores: 1, apiservers: 1 },
      holds: false,
      defines: true,
      stranded: 0,
      forMs: 20_000,
      calmMs: 1000,
      recoveryMs: 20_000,
      journey: [],
      troubles: []
    }
  },
  // This runs one API server, and many users who create objects whose owner references are often wrong.
  ownerReferences: {
    runner: 'cluster',
    overrides: {
      shape: { ...smallCluster, stores: 1, apiservers: 1 },
      holds: false,
      stranded: 0,
      users: 4,
      mix: { deployment: 0, service: 0, own: 0, count: 0, share: 40, list: 0, get: 0, dependent: 100 },
      thinkMs: 100,
      timeoutMs: 2000,
      forMs: 10_000,
      calmMs: 1000,
      journey: [],
      troubles: []
    }
  },
  // This runs informers, with an API server that crashes repeatedly and a store that compacts often.
  informers: {
    runner: 'cluster',
    overrides: {
      shape: { ...smallCluster, stores: 1, apiservers: 1 },
      args: { store: { compactEveryMs: 500 } },
      holds: true,
      stranded: 0,
      users: 2,
      replicasMax: 3,
      deploymentsMax: 2,
      mix: deploymentMix,
      thinkMs: 200,
      timeoutMs: 2000,
      forMs: 15_000,
      calmMs: 1000,
      journey: ['killApiserver'],
      journeyEveryMs: 5000,
      troubles: []
    }
  },
  // This runs two schedulers that both lead and bind the same pods.
  schedulers: {
    runner: 'cluster',
    overrides: {
      shape: { ...smallCluster, nodes: 2, stores: 1, apiservers: 1, schedulers: 2 },
      // RBAC allows a scheduler only one Lease, but this workload needs two leading schedulers with a Lease each.
      args: { apiserver: { allowsAll: true }, 'control-1/scheduler': { election: { name: 'another' } } },
      holds: false,
      stranded: 0,
      users: 2,
      deploymentsMax: 1,
      replicasMax: 3,
      mix: deploymentMix,
      thinkMs: 300,
      timeoutMs: 10_000,
      forMs: 5000,
      calmMs: 1000,
      journey: [],
      troubles: []
    }
  },
  // This runs controllers that see pods late and reach their API server over slow links, and users who constantly
  // change Deployments.
  rollouts: {
    runner: 'cluster',
    overrides: {
      lag: { resource: 'pods', delayMs: 400 },
      shape: { ...smallCluster, stores: 1, apiservers: 2 },
      args: { 'controller-manager': { apiservers: ['control-1/apiserver', 'control-0/apiserver'] } },
      holds: false,
      stranded: 0,
      users: 2,
      deploymentsMax: 2,
      replicasMin: 3,
      replicasMax: 3,
      mix: deploymentMix,
      thinkMs: 200,
      timeoutMs: 2000,
      forMs: 4500,
      calmMs: 1000,
      journey: [],
      troubles: ['slow'],
      troubleEveryMs: 150
    }
  },
  // This runs two clients that constantly evict pods covered by disruption budgets, with a lagging disruption
  // controller.
  evictions: {
    runner: 'cluster',
    overrides: {
      ...laggingControllers,
      users: 2,
      forMs: 9000,
      troubles: [],
      mix: { ...managedKindsMix, deployment: 40 },
      kept: ['named', 'budget'],
      replicasMin: 3,
      deploymentsMax: 1,
      evictEveryMs: 200
    }
  },
  // This runs Jobs and DaemonSets with lagging controllers.
  jobsAndDaemonSets: {
    runner: 'cluster',
    overrides: { ...laggingControllers, users: 2, recoveryMs: 60_000, kept: ['work', 'errand', 'everywhere'] }
  },
  // This runs PersistentVolumeClaims that compete for a few volumes.
  volumeClaims: {
    runner: 'cluster',
    overrides: { ...laggingControllers, kept: ['volume', 'claim'], thinkMs: 100, forMs: 4000, troubles: [] }
  },
  // This runs nodes that run StatefulSet pods and are down for longer than their grace period.
  nodeOutages: {
    runner: 'cluster',
    overrides: {
      ...laggingControllers,
      shape: { ...smallCluster, nodes: 4, stores: 1, apiservers: 1 },
      args: {},
      kept: ['named'],
      users: 4,
      thinkMs: 5000,
      forMs: 50_000,
      calmMs: 2000,
      journey: ['killWorker'],
      journeyEveryMs: 8000,
      troubles: []
    }
  },
  // This runs two apiservers, and as many services as there are addresses.
  serviceAddresses: {
    runner: 'cluster',
    overrides: {
      ...laggingControllers,
      args: { apiserver: { ranges: { serviceCidrs: ['10.96.0.0/28'], nodePortFirst: 30_000, nodePortLast: 32_767 } } },
      users: 6,
      deploymentsMax: 2,
      mix: { ...deploymentMix, deployment: 0, service: 100 },
      thinkMs: 50,
      forMs: 5000
    }
  },
  // This runs a kubelet whose pods start, exit and are deleted while its writes fail.
  podStatuses: {
    runner: 'node',
    overrides: { pods: 8, failingShare: 0.5 }
  },
  // This runs actors that send numbered messages over connections, whose links fail and heal.
  connections: {
    runner: 'request-reply',
    overrides: {
      forMs: 3000,
      troubleEveryMs: 300,
      troubleLastsMsMax: 500,
      troubles: ['partition', 'cut', 'slow', 'lose', 'duplicate', 'reorder'],
      hasConnections: true
    }
  },
  // This runs an ordinary cluster for 40 s.
  cluster: {
    runner: 'cluster',
    overrides: { forMs: 40_000 }
  }
} as const satisfies Record<string, MutationWorkload>

export type MutationWorkloadName = keyof typeof mutationWorkloads
