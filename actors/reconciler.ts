// Reconciler: runs a user's controller in a thread of its own, on a machine of its own. `kabuki controller add` brings it.
//
// There is one of each controller, so it elects no leader. A new life lists its kinds again, and reconciles every object.

import type { ApiRef, Resource } from '../lib/kubernetes/client/index.js'
import { ControllerScope, controllerDefaults, type ScopeState, scopeHandlers, scopeStateOf } from '../lib/kubernetes/controllers/index.js'
import { type Actor, type Clock, type JoinProtocol, machineOf } from '../lib/runtime/actor/index.js'
import { Reconciler } from '../lib/system/controller/index.js'
import type { Compiled } from '../lib/system/index.js'

export interface ReconcilerProtocol extends JoinProtocol {
  /** Whether it has listed all kinds that it watches. */
  synced(): boolean
}

export interface ReconcilerArgs {
  readonly apiservers: readonly ApiRef[]
  /** The resource of the kind that it is for, then those of the kinds that it owns. */
  readonly watched: readonly Resource[]
}

export const reconcilerOf = (compiled: Compiled): Actor<ReconcilerProtocol, ReconcilerArgs, ScopeState, Clock> => ({
  name: 'reconciler',
  init(ctx, { apiservers, watched }) {
    const scope = new ControllerScope(ctx, apiservers, controllerDefaults, later => ctx.answer(later, undefined), machineOf(ctx.self))
    new Reconciler(scope, compiled, watched)
    return scopeStateOf(scope)
  },
  ...scopeHandlers,
  on: { ...scopeHandlers.on, synced: (_ctx, { scope }) => scope.synced }
})
