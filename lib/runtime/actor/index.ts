// The core of the actor runtime, which both hosts share. It defines what an actor is, and contains the cell, the
// dispatcher and streams. No other code calls an actor's handlers.

export { type Activity, type BriefWait, moving } from './activity.js'
export { Cell } from './cell.js'
export {
  type Actor,
  type Answer,
  type AskName,
  type Batch,
  type Body,
  type Clock,
  type Context,
  type Delay,
  type Details,
  type Failure,
  type Flow,
  type Later,
  type Outcome,
  type PortKind,
  type Ref,
  Refusal,
  type Returned,
  type Running,
  type Sink,
  type Source,
  type Step,
  type Stream,
  type Turn
} from './contract.js'
export { Dispatcher } from './dispatcher.js'
export {
  type AnyActor,
  downNotice,
  type Effect,
  type Envelope,
  type Facts,
  failureFor,
  isPort,
  type Kind,
  machineOf,
  ownerOf,
  type SpawnEffect
} from './envelope.js'
export { ask, credit, delay, doubt, isFlow, open, passOn, refuse, sleep } from './flow.js'
export { type JoinProtocol, Joins } from './joins.js'
export { detectionMs, drawArrivals, drawDelayMs, isRejecting, isSupervision, type LinkCondition, reorderedTimes } from './link-condition.js'
export { type ClockCondition, type ClockSettings, clockSettingsOf } from './machine-clock.js'
export { attempt, portOf } from './port.js'
export type { ActorMetrics, Counters, Occasion, PortFactory, Shell, Tracer } from './shell.js'
export { afterDeath, type Deaths, noDeaths, type RestartPolicy, restartPolicyDefault } from './supervision.js'
export { addConditions, allOthers, conditionBetween, type LinkEnd, outside, type TrafficRule, worstCondition } from './traffic-rules.js'
export {
  type DiskCondition,
  decayed,
  type FilePart,
  filePartBytesMax,
  isFileName,
  type Mark,
  type Segment,
  sectorBytes,
  someMark
} from './volume.js'
