// Gives a scheduler the endpoint of kube-scheduler's secure port.

import { httpPort } from '../../io/http/index.js'
import type { LeaderElector } from '../../kubernetes/client/index.js'
import type { GateConfig } from '../../kubernetes/feature-gates/index.js'
import type { Scheduler, SchedulerInformers, SchedulingLoop } from '../../kubernetes/scheduler/index.js'
import { ApiRequestMeter } from './api-request-meter.js'
import { endpointHandlers } from './endpoint.js'
import { type Extensible, extendActor } from './extend-actor.js'
import { SchedulingMeter } from './scheduling-meter.js'
import {
  type ElectedMonitor,
  electedFamilies,
  type SecureEndpointArgs,
  startSecureEndpoint
} from './secure-endpoint.js'

interface SchedulerArgs extends SecureEndpointArgs {
  readonly gates?: GateConfig
}

interface SchedulerState {
  readonly core: Scheduler
  readonly loop: SchedulingLoop
  readonly elector: LeaderElector
  readonly informers: SchedulerInformers
}

export const monitoredScheduler = (scheduler: Extensible<SchedulerState>): Extensible<SchedulerState, SchedulerArgs> =>
  extendActor<SchedulerArgs, SchedulerState, ElectedMonitor>(scheduler, {
    ports: [httpPort],
    init(ctx, { core, loop, elector, informers }, args) {
      const requests = new ApiRequestMeter()
      const scheduling = new SchedulingMeter(ctx, core.queue)
      loop.observer = scheduling
      const measure = () => ({ families: scheduling.families(), apiRequests: requests.samples() })
      const endpoint = startSecureEndpoint(ctx, args, {
        election: elector,
        gates: args.gates,
        readiness: {
          'sched-handler-sync': () => (informers.synced ? undefined : 'handlers are not fully synchronized')
        },
        measure
      })
      return { endpoint, requests, scrape: () => electedFamilies(elector, measure()) }
    },
    on: endpointHandlers,
    meter: ({ requests }) => requests,
    scrape: ({ scrape }) => scrape()
  })
