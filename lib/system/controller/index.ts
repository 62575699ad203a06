// controller: a user's controller (`defineController`), on the informers, work queue and client that ours have. Pure.

export { checkedController } from './definition.js'
export { Reconciler } from './reconciler.js'
