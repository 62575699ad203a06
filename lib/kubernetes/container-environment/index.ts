// Computes a container's environment variables, the values of the downward API, and what models its program.

export { amountOf, annotatedValue, type CpuSettings, cpuSettingsOf, findCallCpuMistake } from './cpu-settings.js'
export { type DownwardApiContext, fallbackLimits, fieldValue, resourceValue } from './downward-api.js'
export {
  buildEnvironment,
  type EnvironmentResult,
  type EnvSourceLookup,
  environmentSources,
  expandVariables,
  serviceVariables
} from './environment.js'
export {
  hookMs,
  isHookTimeKnown,
  listenAfterAnnotation,
  needsListener,
  unknownHookSeconds
} from './modelled-program.js'
export { isClusterFirst, resolvConf } from './resolv-conf.js'
export { ignoresStopSignal } from './stop-signal-handler.js'
