// The host that runs actors on worker threads. It provides links between threads, clocks, journals and trace buffers.
// The caller supplies the actors and ports.

export type { ThreadListener } from './actor-event-listener.js'
export type { AdvanceOptions, AdvanceOutcome } from './clocks/advance.js'
export type { ClockPlan } from './clocks/clock-controller.js'
export { machineMs, scaleMax } from './clocks/cluster-clock.js'
export type { Scheduler } from './clocks/host-timers.js'

export { setDiskConditions } from './disk/disk-faults.js'
export { isDiskFullError, Journal, syncedBytes, undoUnsynced } from './disk/journal.js'
export { markFileOf, marksFolder, readMark } from './disk/journal-synced-position-file.js'
export { corruptDisk } from './disk/journals.js'
export { unlockDirectories } from './disk/make-directories-writable.js'
export { removeScratch, scratchDirOf } from './disk/scratch-directory.js'
export { collectGarbage } from './garbage-collection.js'
export { HistoryReader } from './history/shared-history.js'

export { DelayQueue } from './links/delay-queue.js'
export { linkConditionsOf, type NetworkFaults, networkFaultsOf, noFaults } from './links/network-faults.js'
export { confirmActivity, flushSocketReads, sampleActivity } from './main/cluster-activity.js'
export { powerLostReason } from './main/power-outages.js'
export type { ActorPlacement } from './main/thread-registry.js'
export {
  launchEnv,
  launchOptions,
  launchText,
  restoreCallerEnv,
  sustainedLoadOptions,
  tuneForSustainedLoad
} from './process-launch-tuning.js'
export { mainThread, Runtime, type ThreadStatus } from './runtime.js'
export type { HeapLimits, RuntimeOptions } from './runtime-options.js'
export { immediatePort, type PortLoader, type PortServices, type PortTable } from './services-for-io-actors.js'
export { withoutPreloads } from './strip-preload-options.js'
export type { TraceUpdate } from './trace/archive.js'
export { TraceMerger } from './trace/trace-merger.js'
export { type ActorCatalog, runWorker, type WorkerSetup } from './worker.js'
