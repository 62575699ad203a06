// live: chaos against a running cluster, with real clients, and its verdict.

export { Breaker } from './breaker.js'
export { Connection } from './connection.js'
export { credentialsOf } from './credentials.js'
export { Round } from './round.js'
export { Tally } from './tally.js'
export { findTarget, statusOf, type Target, targetsOf } from './target.js'
