// This module determines which Kubernetes features are enabled in a cluster.

export { type BooleanSettings, type GateConfig, withGateDefaults } from './config.js'
export { type Feature, type Gates, gatedFields, switchableGateNames, versionOf } from './gates.js'
export { defaultGates, gatesOf, parseBooleanSettings, resolveGates } from './resolution.js'
export { allGates, type GateName, gateStateOf } from './state.js'
export { upgradeError, versionKey } from './upgrade.js'
export {
  defaultVersion,
  type KubernetesVersion,
  kubernetesVersions,
  latestVersion,
  minorOf,
  parseVersion,
  versionedResourceName,
  versionVariable
} from './versions.js'
