// The stream of records from a running cluster to its dashboards: the server's buffer and the client's reader.

export { sampleMessages } from './fair-share.js'
export { HistoryBuffer, isWarningLine, type ObjectText } from './history.js'
export { LagTracker, lagMsMax } from './lag.js'
export { type MarkTimes, markLine, StreamReader, type StreamSegment } from './stream-reader.js'
