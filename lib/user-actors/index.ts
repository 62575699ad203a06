// Runs and checks a user's actors, written against `kabuki/actors`, on worker threads or in the simulator. This folder does no I/O.

export { actorOf } from './adapter.js'
export { type Compiled, compiledName, doorName } from './compiled.js'
export { globalNames } from './globals.js'
export { Instance } from './instance.js'
export { type Failure, Judge, rulesKept, type Verdict } from './judge.js'
export { actorNameOf, handlerKey, type LoadedSystem, lengthMsMax, loadSystem, restartPolicy } from './loaded-system.js'
export { secondsOf } from './operations.js'
export { plainCopy } from './plain.js'
export { hungAfterMs, hungText, rules } from './rules.js'
export type { Report, RunEvent } from './run.js'
export { faultNames, faultRefusal, faultsOf, forMsMin, type Strike, scheduleOf } from './schedule.js'
export { castOf, type SimulateOptions, type SupervisorOf, simulate, stepperOf } from './simulated.js'
