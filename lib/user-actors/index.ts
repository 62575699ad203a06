// Runs and checks a user's actors, written against `kabuki/actors`, on worker threads or in the simulator. This folder does no I/O.

export { wrapUserActor } from './adapter.js'
export { type CompiledModule, compiledModuleName, entryPointName } from './compiled-module.js'
export { faultNames, forMsMin, generateFaultSchedule, parseFaultsFlag, type Strike, unsupportedFaultMessage } from './fault-schedule.js'
export { shadowedGlobalNames } from './globals.js'
export { actorNameOf, durationMsMax, handlerKey, type LoadedSystem, loadSystem, restartPolicy } from './loaded-system.js'
export { ModuleInstance } from './module-instance.js'
export { formatSeconds } from './operation-history.js'
export { copyPlainData } from './plain-data.js'
export { rules, turnTimeoutMessage, turnTimeoutMs } from './rules.js'
export { actorRulesGuarantee, RunChecker, type RunFailure, type RunVerdict } from './run-checker.js'
export type { ActorReport, RunEvent } from './run-events.js'
export { createSimulatedActors, createStepper, type SimulateOptions, type SupervisorFactory, simulate } from './simulation.js'
