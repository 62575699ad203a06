// The actions that a user can perform on a cluster from the dashboard or the playground.

export { type Action, isActionName, isFault, readAction, sentenceOf } from './action.js'
export { apiLinkChoice, type Choice, choicesFor, type Subject } from './choices.js'
export { type ObjectAction, replicasMax, restartedKinds, scaledKinds, textLengthMax } from './object-action.js'
export { faultsFor, type Victim } from './offers.js'
export { isRaftAction, type RaftAction } from './raft-action.js'
