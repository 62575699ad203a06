// gates: which features of Kubernetes are on.

export { choiceOf, decideGates, type GateChoice, type Switches, switchesOf } from './choice.js'
export { defaultGates, type GateName, type Gates, gatedFields, gateNames } from './gates.js'
