// The plugin host runs a user's scheduler plugin in a separate thread. It serves `filter` and `score` requests from the
// scheduler of its machine, and keeps its own cache of the cluster by watching the API servers.
//
// If the plugin throws, the request is rejected with the error's message. If it hangs, its thread is terminated, and
// the supervisor restarts the thread and this actor.
//
// The protocol is in lib/kubernetes/scheduler/extenders/call-user-plugin.ts, and the logic is in plugin-host.ts beside
// it.

import { ApiClient, type ApiRef } from '../lib/kubernetes/client/index.js'
import {
  type Plugin,
  type PluginHostProtocol,
  type PluginRequest,
  pluginErrorCode,
  runPluginFilter,
  runPluginScore,
  Scheduler,
  SchedulerInformers
} from '../lib/kubernetes/scheduler/index.js'
import { type Actor, type Flow, type Rejection, reject, sleep } from '../lib/runtime/actor/index.js'

export interface PluginHostArgs {
  readonly apiservers: readonly ApiRef[]
}

interface PluginHostState {
  /** This scheduler has no profiles and schedules nothing. It only holds the cluster cache that the plugin reads. */
  readonly core: Scheduler
  readonly informers: SchedulerInformers
}

const syncPollMs = 20
const catchUpPollMs = 2

export const pluginHostOf = (plugin: Plugin): Actor<PluginHostProtocol, PluginHostArgs, PluginHostState> => {
  /** Each handler waits until this actor's cache has caught up with the scheduler's, and then calls the plugin. */
  const createHandler = <R>(
    run: (plugin: Plugin, core: Scheduler, request: PluginRequest, podOf: SchedulerInformers['podOf']) => R
  ) =>
    function* (_ctx: unknown, { core, informers }: PluginHostState, request: PluginRequest): Flow<R | Rejection> {
      while (!informers.hasSeen(request.seen)) yield* sleep('monotonic', catchUpPollMs)
      try {
        return run(plugin, core, request, key => informers.podOf(key))
      } catch (error) {
        return reject(pluginErrorCode, error instanceof Error ? error.message : String(error))
      }
    }
  return {
    name: 'scheduler-plugin',
    init(ctx, { apiservers }) {
      const client = new ApiClient(ctx, { apiservers, fieldManager: 'kube-scheduler' })
      const core = new Scheduler({ random: ctx.random, profiles: [] })
      return { core, informers: new SchedulerInformers(ctx, client, core) }
    },
    on: {
      *ready(_ctx, { informers }) {
        while (!informers.synced) yield* sleep('monotonic', syncPollMs)
      },
      filter: createHandler(runPluginFilter),
      score: createHandler(runPluginScore)
    }
  }
}
