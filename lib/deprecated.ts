// Internals that earlier releases exported. They still work, but use `startCluster` instead. Do not add anything here.

export {
  /** @deprecated */ Chaos,
  /** @deprecated */ type ChaosOptions,
  /** @deprecated */ type KillOptions
} from './faults/threads/index.js'
export {
  /** @deprecated */ type ClaimedAddresses,
  /** @deprecated */ type ClaimedPort,
  /** @deprecated */ type ClusterFacts,
  /** @deprecated */ ClusterRuntime as Runtime,
  /** @deprecated */ canListen,
  /** @deprecated */ certifyServer,
  /** @deprecated */ claimAddresses,
  /** @deprecated */ claimDataDir,
  /** @deprecated */ claimFreePort,
  /** @deprecated */ claimPort,
  /** @deprecated */ ensurePki,
  /** @deprecated */ freePort,
  /** @deprecated */ holdDataDir,
  /** @deprecated */ nodeAddress,
  /** @deprecated */ type Pki,
  /** @deprecated */ podCidr,
  /** @deprecated */ type RosterModule,
  /** @deprecated */ readFacts,
  /** @deprecated */ resumeClusterMs,
  /** @deprecated */ runClusterWorker as runWorker,
  /** @deprecated */ serviceCidr,
  /** @deprecated */ writeFacts,
  /** @deprecated */ writeKubeconfig
} from './hosts/threads/index.js'
export {
  /** @deprecated */ type ControlRequest,
  /** @deprecated */ callControl,
  /** @deprecated */ controlSocketPath,
  /** @deprecated */ NotRunning,
  /** @deprecated */ serveControl
} from './io/control/node/index.js'
export {
  /** @deprecated */ ClusterClock,
  /** @deprecated */ Codec,
  /** @deprecated */ Journal,
  /** @deprecated */ launchEnv,
  /** @deprecated */ launchOptions,
  /** @deprecated */ launchText,
  /** @deprecated */ markFileOf,
  /** @deprecated */ marksFolder,
  /** @deprecated */ type NetworkFaults,
  /** @deprecated */ noFaults,
  /** @deprecated */ type RuntimeOptions,
  /** @deprecated */ readMark,
  /** @deprecated */ scaleMax,
  /** @deprecated */ syncedBytes,
  /** @deprecated */ type ThreadReport,
  /** @deprecated */ type ThreadStatus,
  /** @deprecated */ undoUnsynced
} from './runtime/threads/index.js'
