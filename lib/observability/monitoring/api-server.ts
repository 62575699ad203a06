// Gives an API server a second listener, on its metrics port. It serves the same API with the same authentication.
//
// The host always reaches the API's own port, and with several servers that port is a load balancer. This listener
// belongs to one server, and cannot be reached while its machine is isolated.

import type { MetricsArgs } from '../../kubernetes/topology/index.js'
import { listenForScrapes } from './endpoint.js'
import { type Extensible, extendActor } from './extend-actor.js'

export const monitoredApiServer = <S extends object>(apiserver: Extensible<S>): Extensible<S, MetricsArgs> =>
  extendActor<MetricsArgs, S, unknown>(apiserver, {
    init(ctx, _state, { metrics }) {
      if (metrics !== undefined) ctx.run(listenForScrapes(ctx, metrics.firstPort, { tls: metrics.tls }))
    }
  })
