// Plugin host: runs a user's scheduler plugin in a thread of its own, for the scheduler of its machine.
//
// It follows the cluster as the scheduler does. A plugin that throws is told with its fault; one that hangs is ended with its thread, and the
// supervisor starts both again.

import { ApiClient, type ApiRef } from '../lib/kubernetes/client/index.js'
import {
  faultCode,
  filterBy,
  type Plugin,
  type PluginHostProtocol,
  type PluginQuestion,
  Scheduler,
  SchedulerInformers,
  scoresBy
} from '../lib/kubernetes/scheduler/index.js'
import { type Actor, type Flow, type Refusal, refuse, sleep } from '../lib/runtime/actor/index.js'

export interface PluginHostArgs {
  readonly apiservers: readonly ApiRef[]
}

interface PluginHostState {
  readonly core: Scheduler
  readonly informers: SchedulerInformers
}

const lookMs = 20
const catchUpMs = 2

export const pluginHostOf = (plugin: Plugin): Actor<PluginHostProtocol, PluginHostArgs, PluginHostState> => {
  const handlerOf = <R>(run: (plugin: Plugin, core: Scheduler, question: PluginQuestion, podOf: SchedulerInformers['podOf']) => R) =>
    function* (_ctx: unknown, { core, informers }: PluginHostState, question: PluginQuestion): Flow<R | Refusal> {
      while (!informers.hasSeen(question.seen)) yield* sleep('real', catchUpMs)
      try {
        return run(plugin, core, question, key => informers.podOf(key))
      } catch (error) {
        return refuse(faultCode, error instanceof Error ? error.message : String(error))
      }
    }
  return {
    name: 'judge', // Released traces and plans have this name.
    init(ctx, { apiservers }) {
      const client = new ApiClient(ctx, { apiservers, fieldManager: 'kube-scheduler' })
      const core = new Scheduler({ random: ctx.random, profiles: [] })
      return { core, informers: new SchedulerInformers(ctx, client, core) }
    },
    on: {
      *ready(_ctx, { informers }) {
        while (!informers.synced) yield* sleep('real', lookMs)
      },
      filter: handlerOf(filterBy),
      score: handlerOf(scoresBy)
    }
  }
}
