// A whole cluster in this process, and the handlers of its control socket.

export type { WhyAnswer } from '../../observability/history/why/index.js'
export { restoreBackup } from './backup/restore.js'
export { saveBackup } from './backup/save.js'
export {
  bundleOf,
  catalogUrl,
  clockPreloadUrl,
  clusterProcessUrl,
  outerProcessUrl,
  programRelayUrl,
  sharedBundles,
  studyProcessUrl
} from './bundle-urls.js'
export { Cluster, ClusterStopped } from './cluster.js'
export type { ClusterOptions } from './cluster-options.js'
export { type ClusterCatalog, ClusterRuntime } from './cluster-runtime.js'
export type { LoggedAction } from './control/action-log.js'
export type { ControllerChanged } from './control/add-remove-controllers.js'
export type { NodeChanged, NodeOptions } from './control/add-remove-nodes.js'
export { advanceClockInSteps, type ClockParams, type ClockResponse } from './control/advance-clock.js'
export type { FollowParams, SkipParams, SkipReply } from './control/clock-follower-coordinator.js'
export type { DrainResult } from './control/drain.js'
export type { ServiceRoute } from './control/explain-service-route.js'
export type { ListedProgram, NamedProgram, ProgramOptions } from './control/host-program-images.js'
export type { JoinCommand, JoinParams } from './control/join-command.js'
export type { MachineRoutes } from './control/machine-routes.js'
export type { MemberRemoved } from './control/manage-control-plane-members.js'
export type { ProgramAddresses, ProgramLookup, ProgramRoute } from './control/program-routes.js'
export type { StoreChangesParams, StoreChangesReply } from './control/read-changes-since-revision.js'
export { clusterStoppingMessage, handleControlRequest } from './control/request-dispatcher.js'
export type { HistoryOptions, RequestFilter } from './control/request-history.js'
export type { ResetOptions } from './control/reset-to-baseline.js'
export type { MembersParams } from './control/store-operations.js'
export type { SettleParams, SettleReply } from './control/wait-until-idle.js'
export type { FirstWrite } from './control/write-recovery-time.js'
export {
  claimDataDir,
  holdDataDir,
  readFacts,
  resumeClusterMs,
  writeFacts
} from './data-dir.js'
export { addDataDirToCommands, dataDirDefault, kabukiCommand, quoteShellArg } from './format-shell-command.js'
export { type ClaimedPort, canListen, claimFreePort, claimPort, freePort } from './free-port.js'
export { checkMounts } from './host-mount-validation.js'
export { versionInEnvironment, versionToStart } from './kubernetes-version.js'
export { hasFullLoopbackRange } from './loopback-ranges.js'
export { readKubeconfig, writeKubeconfig } from './pki/kubeconfig.js'
export { ensurePki, issueClientCertificate, type Pki } from './pki/pki.js'
