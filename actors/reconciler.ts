// The reconciler actor runs a user's controller, which `kabuki controller add` starts on its own machine and thread. It
// watches and writes objects through the API servers. The logic is in lib/tools/user-actors/controller.
//
// Each controller has only one instance, so there is no leader election. After a restart, the actor lists its kinds
// again and reconciles every object.

import { type ApiRef, noRateLimit, type Resource } from '../lib/kubernetes/client/index.js'
import {
  type ControllerOptions,
  ControllerScope,
  controllerDefaults,
  createScopeState,
  type ScopeState,
  scopeHandlers
} from '../lib/kubernetes/controllers/index.js'
import { type Actor, type Clock, type JoinProtocol, machineOf } from '../lib/runtime/actor/index.js'
import { Reconciler } from '../lib/tools/user-actors/controller/index.js'
import type { CompiledModule } from '../lib/tools/user-actors/index.js'

export interface ReconcilerProtocol extends JoinProtocol {
  /** Returns whether the controller has finished the initial list of every kind that it watches. */
  synced(): boolean
}

export interface ReconcilerArgs {
  readonly apiservers: readonly ApiRef[]
  /** The resource that the controller reconciles, followed by the resources that it owns. */
  readonly watched: readonly Resource[]
  readonly options?: Partial<ControllerOptions> | undefined
}

export const reconcilerOf = (
  compiled: CompiledModule
): Actor<ReconcilerProtocol, ReconcilerArgs, ScopeState, Clock> => ({
  name: 'reconciler',
  init(ctx, { apiservers, watched, options }) {
    const scope = new ControllerScope(
      ctx,
      apiservers,
      // As in controller-runtime, the requests have no rate limit.
      { ...controllerDefaults, ...options, kubeApiQps: noRateLimit.qps },
      reply => ctx.reply(reply, undefined),
      machineOf(ctx.self)
    )
    new Reconciler(scope, compiled, watched)
    return createScopeState(scope)
  },
  ...scopeHandlers,
  on: { ...scopeHandlers.on, synced: (_ctx, { scope }) => scope.synced }
})
