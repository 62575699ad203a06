// Runs a user's controller (`defineController`) on the built-in controllers' informers, work queue and client. It does
// no I/O.

export { Reconciler } from './reconciler.js'
export { validateController } from './validate-exported-controller.js'
