// The stream of records from a running cluster to its dashboards: the server's buffer and the client's reader.

export { fairShare } from './fair-share.js'
export { History, type ObjectText, saysWarning } from './history.js'
export { Lag, lagMsMax } from './lag.js'
export { type MarkTimes, markLine, StreamReader, type Whole } from './stream-reader.js'
