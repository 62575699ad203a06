// The core of the actor runtime, which worker threads and the simulator share. It defines what an actor is, and
// contains the cell, the dispatcher and streams. No other code calls an actor's handlers.

export type { Attribution, Cause, HistoryEntry, HistoryTier, HoldEntry, WriteId } from '../trace/index.js'
export { Cell } from './actor-cell.js'
export {
  type Actor,
  type ActorDetails,
  type AskName,
  type Clock,
  type Context,
  type DeferredReply,
  type Delay,
  type Failure,
  type Flow,
  type FlowHandle,
  type FlowStep,
  type HandlerContext,
  type HandlerReturn,
  type MessageBody,
  type Outcome,
  type PortKind,
  type Ref,
  Rejection,
  type Reply,
  type Sink,
  type Source,
  type Stream,
  type StreamBatch
} from './actor-definition.js'
export type { ActorMeter, MeteredMessage } from './actor-meter.js'
export {
  type AdvancePlan,
  type FaultSummary,
  isRoutineResource,
  jumpMsMax,
  nextStep,
  planAdvance,
  preciseJumpMs,
  type Step
} from './advance-planner.js'
export { because, mergeAttributions, unattributed } from './attribution.js'
export { Connection, connectionLost, type Keepalive } from './connection.js'
export { Cpu, type CpuOptions, type CpuProtocol, CpuTask, unnoticedWorkMs } from './cpu.js'
export {
  corruptByte,
  type DiskCondition,
  type FileChunk,
  fileChunkBytesMax,
  isFileName,
  type JournalMark,
  type JournalSegment,
  nonEmptyJournalMark,
  sectorBytes
} from './disk-volume.js'
export { Dispatcher } from './dispatcher.js'
export type {
  ActorMetrics,
  DispatcherCounters,
  DispatcherHost,
  PortFactory,
  Tracer,
  TurnTrigger
} from './dispatcher-host.js'
export { DropHistory } from './drop-history.js'
export {
  type ActorFacts,
  type AnyActor,
  downNotice,
  type Effect,
  type Envelope,
  type EnvelopeKind,
  failureFor,
  isPort,
  machineOf,
  ownerOf,
  type SpawnEffect
} from './envelope.js'
export { type Carry, FaultyLinks } from './faulty-links.js'
export { type Activity, type BriefWait, busyActivity } from './idle-detection.js'
export {
  type ActorInspection,
  type CacheArrival,
  type CacheInspection,
  type Inspector,
  inspectedItemsMax
} from './inspection.js'
export {
  dropsAllTraffic,
  isRejecting,
  isSupervision,
  type LinkCondition,
  type LinkTransport,
  randomDeliveries,
  randomLinkDelayMs,
  randomSegmentDelayMs
} from './link-condition.js'
export { type ClockCondition, type ClockSettings, clockSettingsOf } from './machine-clock.js'
export {
  addConditions,
  allOthers,
  conditionBetween,
  type LinkEnd,
  outside,
  type TrafficRule,
  worstCondition
} from './network-faults-between-addresses.js'
export {
  ask,
  delay,
  failIndefinitely,
  isFlow,
  open,
  propagateFailure,
  reject,
  sleep,
  sleepBeforeRetry,
  sleepForRateLimit,
  sleepInRealTime,
  waitForCredit
} from './operations-generators-wait-for.js'
export { definePort, rejectOnThrow } from './port.js'
export {
  type CrashHistory,
  decideRestart,
  emptyCrashHistory,
  type RestartPolicy,
  restartPolicyDefault
} from './restart-policy.js'
export { type JoinProtocol, ParallelFlows } from './run-generators-concurrently.js'
export type { ActorScrape } from './scrape.js'
export { type StepLimits, shiftStepLimits, timerLengthsMs } from './step-limits.js'
