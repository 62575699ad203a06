// Compares the histories of runs. It matches their important changes by what happened, to which group of objects and by
// whom, and ignores what differs by chance: generated names, the choice among replicas, and small shifts in time.

export { endStateOf, waitsAtEnd } from './end-state.js'
export { describeOccurrence, explainOccurrence } from './explain-occurrence.js'
export { type FirstDifference, findFirstDifference } from './first-difference.js'
export { type Occurrence, type Outline, outlineOf } from './outline.js'
