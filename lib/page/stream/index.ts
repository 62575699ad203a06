// stream: what a running cluster sends to the browsers that look at it, and what they make of it.

export { fairShare } from './fair-share.js'
export { History, type ObjectText, saysWarning } from './history.js'
export { Lag, lagMsMax } from './lag.js'
export { type MarkTimes, markLine, StreamReader, type Whole } from './stream-reader.js'
