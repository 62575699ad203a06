// The testing API: `startCluster`, its client, `check`, and the binaries folder for envtest.

export type {
  HistoryOptions,
  NamedProgram,
  NodeOptions,
  ProgramOptions,
  ResetOptions,
  WhyAnswer
} from '../hosts/threads/index.js'
export type { ProcessExit } from '../io/process/node/index.js'
export type { HistoryEntry } from '../kubernetes/apiserver/index.js'
export type { ExecAnswer } from '../kubernetes/exec/index.js'
export type { RuleHandle } from './api-fault-handle.js'
export type { ChaosMethods } from './chaos.js'
export {
  type CheckOptions,
  changesOf,
  type Moment,
  type Promised,
  type Verdict,
  type Violation
} from './check-guarantees.js'
export {
  ApiError,
  Client,
  type KubernetesObject,
  type ListOptions,
  type ObjectReference,
  UnknownKindError,
  type WatchEvent,
  type WatchOptions
} from './client.js'
export { goClockFlag } from './clock/go-overlay.js'
export { ClusterProcess, pingLine, releaseLine, type StartupReport } from './cluster-process.js'
export { createEnvtestArchive } from './envtest/archive.js'
export { envtestFolder, envtestScripts } from './envtest/binaries-folder.js'
export { requestedVersionOf } from './prerequisites.js'
export { fetchOpenRequests } from './request-history.js'
export { webhooksOf } from './run/apply-installation.js'
export { describeDeployment } from './run/describe-deployment.js'
export { describeMissingImageFiles } from './run/image-files.js'
export { hasKindIn } from './run/installed-kinds.js'
export { canIsolate, InClusterLoginUnavailable } from './run/linux-namespaces.js'
export type { FailedCall } from './run/network/failed-calls.js'
export { resolveVariables, secretsOf } from './run/operator-deployment.js'
export { findProjectAround, fromProject } from './run/operator-project.js'
export { isGroupGranted } from './run/operator-roles.js'
export { isProgramObject } from './run/program-pod.js'
export type { Program } from './run/program-under-test.js'
export {
  type Installation,
  type InstallOptions,
  type ProjectOptions,
  readInstallation,
  sharedReader
} from './run/read-installation.js'
export { type RunOptions, readCommand } from './run/run-program.js'
export { terminate } from './run/terminate.js'
export { onUnservedWebhook } from './run/webhook-relay.js'
export { RunningCluster, type StartOptions, startCluster, startClusterIn } from './start-cluster.js'
export { type StudyMessage, type StudyOptions, type StudyProgress, study } from './study.js'
export type { Account } from './user-kubeconfigs.js'
export type { SettledOptions } from './wait-until-settled.js'
