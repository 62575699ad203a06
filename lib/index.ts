// kabuki: what programs import: a cluster for tests, and below it the runtime that plays actors on worker threads.

export type { SchedulerPlugin } from './cluster/index.js'
export {
  Chaos,
  type ClaimedAddresses,
  type ClaimedPort,
  type ClusterFacts,
  canListen,
  certifyServer,
  claimAddresses,
  claimDataDir,
  claimFreePort,
  claimPort,
  ensurePki,
  freePort,
  holdDataDir,
  type KillOptions,
  nodeAddress,
  type Pki,
  podCidr,
  readFacts,
  resumeClusterMs,
  serviceCidr,
  writeFacts,
  writeKubeconfig
} from './cluster/index.js'
export { type ControlRequest, callControl, controlSocketPath, NotRunning, serveControl } from './io/control/node/index.js'
export {
  ClusterClock,
  Codec,
  Journal,
  launchEnv,
  launchOptions,
  launchText,
  markFileOf,
  marksFolder,
  type NetworkFaults,
  noFaults,
  type RosterModule,
  Runtime,
  type RuntimeOptions,
  readMark,
  runWorker,
  scaleMax,
  syncedBytes,
  type ThreadReport,
  type ThreadStatus,
  undoUnsynced
} from './runtime/threads/index.js'
export {
  ApiError,
  type CheckOptions,
  Client,
  type KubernetesObject,
  type ListOptions,
  type Moment,
  type ObjectReference,
  type Promised,
  type RunningCluster,
  type StartOptions,
  startCluster,
  type Verdict,
  type Violation
} from './testing/index.js'
