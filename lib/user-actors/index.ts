// Runs and checks a user's actors, written against `kabuki/actors`, on worker threads or in the simulator. This folder does no I/O.

export { wrapUserActor } from './adapter.js'
export { type CompiledModule, compiledModuleName, entryPointName } from './compiled.js'
export { shadowedGlobalNames } from './globals.js'
export { ModuleInstance } from './instance.js'
export { actorRulesGuarantee, RunChecker, type RunFailure, type RunVerdict } from './judge.js'
export { actorNameOf, durationMsMax, handlerKey, type LoadedSystem, loadSystem, restartPolicy } from './loaded-system.js'
export { formatSeconds } from './operations.js'
export { copyPlainData } from './plain.js'
export { rules, turnTimeoutMessage, turnTimeoutMs } from './rules.js'
export type { ActorReport, RunEvent } from './run.js'
export { faultNames, forMsMin, generateFaultSchedule, parseFaultsFlag, type Strike, unsupportedFaultMessage } from './schedule.js'
export { createSimulatedActors, createStepper, type SimulateOptions, type SupervisorFactory, simulate } from './simulated.js'
