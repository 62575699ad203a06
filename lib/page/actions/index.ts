// actions: what somebody who looks at a cluster may do to it.

export { type Action, isActionName, isFault, type ObjectAction, readAction, sentenceOf, textLengthMax } from './action.js'
export { type Choice, choicesFor, faultsFor, type Subject, type Victim } from './choices.js'
