// Runs and checks a user's actors, written against `kabuki/actors`, on worker threads or in the simulator. This folder
// does no I/O.

export { type CompiledModule, compiledModuleName, entryPointName } from './compiled-module.js'
export { copyPlainData } from './copy-plain-data.js'
export { rules, turnTimeoutMessage, turnTimeoutMs } from './determinism-rules.js'
export {
  faultNames,
  forMsMin,
  generateFaultSchedule,
  parseFaultsFlag,
  type Strike,
  unsupportedFaultMessage
} from './fault-schedule.js'
export { shadowedGlobalNames } from './forbidden-globals.js'
export { ModuleInstance, UserException } from './module-instance.js'
export { formatSeconds } from './operation-history.js'
export { actorRulesGuarantee, RunChecker, type RunFailure, type RunVerdict } from './run-checker.js'
export type { ActorReport, RunEvent } from './run-events.js'
export {
  createSimulatedActors,
  createStepper,
  type SimulateOptions,
  type SupervisorFactory,
  simulate
} from './simulation.js'
export {
  actorNameOf,
  durationMsMax,
  handlerKey,
  type LoadedSystem,
  loadSystem,
  restartPolicy
} from './system-definition-validation.js'
export { wrapUserActor } from './user-actor-adapter.js'
