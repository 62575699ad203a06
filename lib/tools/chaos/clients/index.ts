// Keeps the client processes of a workload running in their pods, and times their operations. This folder does no I/O.

export { ClientProcess, type SessionOpener } from './client-process.js'
export {
  type ClientBatch,
  type ClientBatchResult,
  type ClientRequest,
  type ClientResponse,
  outputBytesMax,
  type TimedResponse,
  workloadClientLabel
} from './protocol.js'
