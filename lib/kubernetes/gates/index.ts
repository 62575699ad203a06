// This module determines which Kubernetes features are enabled in a cluster.

export { choiceOf, type GateChoice, type Switches } from './choice.js'
export { decideGates, defaultGates, gatesOf, switchesOf } from './decision.js'
export { type Feature, type Gates, gatedFields, gateNames, versionOf } from './gates.js'
export { allGates, type GateName, stateOf } from './state.js'
export { upgradeRefusal, versionKey } from './upgrade.js'
export {
  defaultVersion,
  type KubernetesVersion,
  kubernetesVersions,
  latestVersion,
  minorOf,
  parseVersion,
  resourceOf,
  versionVariable
} from './versions.js'
