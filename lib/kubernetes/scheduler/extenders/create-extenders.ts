// Creates a scheduler's extenders in the order in which they are called: the user's plugins, then the HTTP extenders.

import { socketsPort } from '../../../io/sockets/index.js'
import { type Context, machineOf, type Ref } from '../../../runtime/actor/index.js'
import type { ApiClient } from '../../client/index.js'
import type { SchedulerSettings } from '../config/configuration.js'
import type { Scheduler } from '../scheduler.js'
import { type PluginHostProtocol, type UserPlugin, UserPluginExtender } from './call-user-plugin.js'
import type { Extender } from './extender.js'
import { HttpExtender } from './http-extender.js'

interface ExtenderDependencies {
  readonly ctx: Context<unknown>
  readonly client: ApiClient
  readonly core: Scheduler
  /** Returns the revision that the scheduler has seen of each kind. A plugin host catches up before it replies. */
  readonly seenRevisions: () => Readonly<Record<string, number>>
}

export function createExtenders(
  { ctx, client, core, seenRevisions }: ExtenderDependencies,
  userPlugins: readonly UserPlugin[],
  httpExtenders: SchedulerSettings['extenders']
): readonly Extender[] {
  return [
    ...userPlugins.map(({ name }, index) => {
      const host = `${machineOf(ctx.self)}/scheduler-plugin-${index}` as string as Ref<PluginHostProtocol>
      return new UserPluginExtender(name, host, core.cluster, seenRevisions, pod => core.pluginOf(pod, name))
    }),
    ...httpExtenders.map(settings => new HttpExtender(settings, { sockets: ctx.port(socketsPort), client }))
  ]
}
