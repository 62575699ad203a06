// actions: what somebody who looks at a cluster may do to it.

export { type Action, readAction, sentenceOf, textLengthMax } from './action.js'
export { type Choice, choicesFor, type Subject } from './choices.js'
