// Explains why an object changed and what it waits for, from the causes that components have recorded.

export { type ComponentState, componentsInTrace } from './components.js'
export { type Explanation, explain, type Step } from './explanation.js'
export { stops } from './fault-spans.js'
export { buildCauseGraph, type GraphStep } from './graph.js'
export { type Change, History, isWrite } from './history.js'
export { type ChainRecord, causeRevisionsOf, stepsLeadingTo } from './records.js'
export { findSubject } from './subject.js'
export { formatExplanation, shortChainOf, shortWaitsOf } from './text.js'
