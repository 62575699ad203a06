// Explains why an object changed and what it waits for, from the causes that components have recorded.

export { type ComponentState, componentsInTrace, type PresentLookup } from './components.js'
export { type Explanation, explain, type Step } from './explanation.js'
export { stops } from './fault-spans.js'
export { buildCauseGraph, type GraphStep } from './graph.js'
export { type Change, History, isWrite, type ObjectState } from './history.js'
export { parseObjectName } from './names.js'
export { answerQuestion, type Question, type WhyAnswer } from './question.js'
export { type ChainRecord, causeRevisionsOf, stepsLeadingTo } from './records.js'
export { findSubject, parseKindAndName } from './subject.js'
export { isLabelTarget, parsePodTarget } from './targets.js'
export { formatExplanation, shortChainOf, shortWaitsOf } from './text.js'
