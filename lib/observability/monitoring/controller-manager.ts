// Gives a controller manager the endpoint of kube-controller-manager's secure port.
//
// Each controller is an actor that measures its own work queues and requests. The manager asks for them at every
// scrape, and leaves out a controller that does not reply.

import { httpPort } from '../../io/http/index.js'
import type { ControllerOptions, LeaderElectedControllers, ScopeState } from '../../kubernetes/controllers/index.js'
import { controllerMetadata } from '../../kubernetes/controllers/metadata.js'
import { ask, type Flow, type Ref } from '../../runtime/actor/index.js'
import { CounterVector, type MetricFamily } from '../../runtime/std/index.js'
import { ApiRequestMeter, apiRequestFamily } from './api-request-meter.js'
import { endpointHandlers } from './endpoint.js'
import { type AnyContext, type Extensible, extendActor } from './extend-actor.js'
import {
  type ComponentMetrics,
  type ElectedMonitor,
  electedFamilies,
  type SecureEndpointArgs,
  startSecureEndpoint
} from './secure-endpoint.js'
import { WorkQueueMeter } from './work-queue-meter.js'

interface MeasuredController {
  measure(): ComponentMetrics
}

interface ManagerArgs extends SecureEndpointArgs {
  readonly options?: Partial<ControllerOptions>
}

/** How long a scrape waits for one controller, and for all of them. */
const controllerTimeoutMs = 500
const controllersTimeoutMs = 3_000

const queueNameOf = (controller: string): string =>
  controllerMetadata.find(({ name }) => name === controller)?.queueName ?? controller.replace(/-controller$/, '')

interface ControllerMeters {
  readonly requests: ApiRequestMeter
  readonly queues: WorkQueueMeter
}

export const monitoredController = <A extends { readonly name: string }>(
  controller: Extensible<ScopeState, A>
): Extensible<ScopeState, A> =>
  extendActor<A, ScopeState, ControllerMeters>(controller, {
    init(ctx, { scope }, { name }) {
      const queues = new WorkQueueMeter(ctx, queueNameOf(name))
      for (const queue of scope.queues) queue.observer = queues.createObserver()
      return { requests: new ApiRequestMeter(), queues }
    },
    on: {
      measure: (_ctx, { requests, queues }): ComponentMetrics => ({
        families: queues.families(),
        apiRequests: requests.samples()
      })
    },
    meter: ({ requests }) => requests,
    scrape: ({ requests, queues }) => [...queues.families(), apiRequestFamily(requests.samples())]
  })

export const monitoredControllerManager = (
  manager: Extensible<LeaderElectedControllers>
): Extensible<LeaderElectedControllers, ManagerArgs> =>
  extendActor<ManagerArgs, LeaderElectedControllers, ElectedMonitor>(manager, {
    ports: [httpPort],
    init(ctx, controllers, args) {
      const requests = new ApiRequestMeter()
      const latestRequests = new Map<string, ComponentMetrics['apiRequests']>()
      function* measure(): Flow<ComponentMetrics> {
        const measured = yield* measureControllers(ctx, controllers.runningAddresses)
        // The sum keeps the last counts of a controller that does not reply, because a drop would look like a restart.
        for (const [address, { apiRequests }] of measured) latestRequests.set(address, apiRequests)
        const total = new CounterVector()
        for (const { labels, value } of [requests.samples(), ...latestRequests.values()].flat())
          total.add(labels, value)
        return {
          families: mergeFamilies([...measured.values()].flatMap(({ families }) => families)),
          apiRequests: total.samples()
        }
      }
      return {
        requests,
        scrape: () => electedFamilies(controllers.election, { families: [], apiRequests: requests.samples() }),
        endpoint: startSecureEndpoint(ctx, args, {
          election: controllers.election,
          gates: args.options?.gates,
          measure
        })
      }
    },
    on: endpointHandlers,
    meter: ({ requests }) => requests,
    scrape: ({ scrape }) => scrape()
  })

function* measureControllers(ctx: AnyContext, addresses: readonly string[]): Flow<Map<string, ComponentMetrics>> {
  const deadlineMs = ctx.nowMs + controllersTimeoutMs
  const measured = new Map<string, ComponentMetrics>()
  for (const address of addresses) {
    if (ctx.nowMs >= deadlineMs) break
    const reply = yield* ask(address as Ref<MeasuredController>, controllerTimeoutMs, 'measure')
    if (reply.ok) measured.set(address, reply.value)
  }
  return measured
}

/** The text format allows each name only once. */
function mergeFamilies(families: readonly MetricFamily[]): MetricFamily[] {
  const byName = new Map<string, MetricFamily>()
  for (const family of families)
    byName.set(family.name, { ...family, samples: [...(byName.get(family.name)?.samples ?? []), ...family.samples] })
  return [...byName.values()]
}
