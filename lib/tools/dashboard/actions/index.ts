// The actions that a user can perform on a cluster from the dashboard or the playground.

export { type Action, describeAction, isActionName, isFault, readAction } from './action.js'
export { entryIdOf, entryOfAction, entryOfFailure } from './action-entry.js'
export { apiLinkButton, type FaultButton, type FaultButtonTarget, faultButtonsFor } from './fault-buttons.js'
export { type ObjectAction, replicasMax, restartableKinds, scalableKinds, textLengthMax } from './object-action.js'
export { describeObjectKey, parseObjectKey } from './object-key.js'
export { apiFloodFields, type FaultTargetKind, faultsFor, targetOfFault } from './offered-faults.js'
export { isRaftAction, type RaftAction } from './raft-action.js'
