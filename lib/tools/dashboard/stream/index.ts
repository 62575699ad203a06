// The stream of records from a running cluster to its dashboards: the server's buffer and the client's reader.

export { HistoryBuffer, isWarningLine, type ObjectText } from './history-buffer.js'
export { LagTracker, lagMsMax } from './lag.js'
export { sampleMessages } from './message-sampling.js'
export { type MarkTimes, markLine, StreamReader, type StreamSegment } from './stream-reader.js'
