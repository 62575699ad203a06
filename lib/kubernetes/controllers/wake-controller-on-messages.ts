// The actor handlers that drive a `ControllerScope`. They wake the scope after each batch of messages, and when delayed
// work is due.

import type { Actor, Clock, Context, JoinProtocol } from '../../runtime/actor/index.js'
import type { ControllerScope } from './controller-framework.js'

export interface ScopeState {
  readonly scope: ControllerScope
  readonly armedMs: Record<Clock, number>
}

export const createScopeState = (scope: ControllerScope): ScopeState => ({
  scope,
  armedMs: { monotonic: Number.POSITIVE_INFINITY, cluster: Number.POSITIVE_INFINITY }
})

export const scopeHandlers: Omit<Actor<JoinProtocol, never, ScopeState, Clock>, 'name' | 'init'> = {
  on: { join: (ctx, { scope }, id) => scope.joins.join(id, () => ctx.defer()) },
  // A timer only wakes the actor. The work that is due is started in `settled`.
  timers: {
    monotonic(_, { armedMs }) {
      armedMs.monotonic = Number.POSITIVE_INFINITY
    },
    cluster(_, { armedMs }) {
      armedMs.cluster = Number.POSITIVE_INFINITY
    }
  },
  delays: (_, { scope }) => scope.delays(),
  settled(ctx, state) {
    state.scope.settled()
    armTimer(ctx, state, 'monotonic')
    armTimer(ctx, state, 'cluster')
  }
}

function armTimer(ctx: Context<JoinProtocol, Clock>, { scope, armedMs }: ScopeState, clock: Clock): void {
  const dueMs = scope.dueMs(clock)
  if (dueMs === armedMs[clock]) return
  armedMs[clock] = dueMs
  if (dueMs === Number.POSITIVE_INFINITY) ctx.cancel(clock)
  else ctx.timer(clock, clock, dueMs - (clock === 'monotonic' ? ctx.nowMs : ctx.clusterMs))
}
