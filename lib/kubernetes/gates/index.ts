// gates: which features of Kubernetes are on.

export { choiceOf, decideGates, type GateChoice, type Switches, switchesOf } from './choice.js'
export { closedFields, defaultGates, type GateName, type Gates, gateNames } from './gates.js'
