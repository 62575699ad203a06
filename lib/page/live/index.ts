// live: the page of a running cluster: who may see it, what it is told, what it may do.

export { bodyBytesMax, PageServer } from './page-server.js'
export type { ApiPlace } from './pod-streams.js'
export { Witness } from './witness.js'
