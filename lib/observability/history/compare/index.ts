// Compares the histories of runs. It matches their important changes by what happened, to which group of objects and by
// whom, and ignores what differs by chance: generated names, the choice among replicas, and small shifts in time.

export { type ChangeSeries, type ChangeTimes, changeSeriesOf, changeTimesOf, shiftMsMax } from './change-series.js'
export { withoutCounterparts } from './counterparts.js'
export { endStateOf, waitsAtEnd } from './end-state.js'
export { describeOccurrence, explainOccurrence } from './explain-occurrence.js'
export { compareRuns, type FirstDifference, type RunComparison } from './first-difference.js'
export { type Occurrence, type Outline, outlineOf } from './outline.js'
export { type Series, separationOf, significantLead, varies } from './separation.js'
