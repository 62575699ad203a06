// Holds what an API server needs if work has a price. A server without prices has none of it.

import { Cpu, type CpuOptions } from '../../../runtime/actor/index.js'
import type { ServerContext } from '../context/actor-protocol.js'
import type { StoreClient } from '../storage/store-client.js'
import { InformerWork } from './informer-work.js'
import { OverloadReporter } from './overload-reporter.js'

export interface ServerWork {
  readonly ctx: ServerContext
  readonly cpu: Cpu
  readonly store: Pick<StoreClient, 'sparedReadsMs'>
  readonly overload: OverloadReporter
  readonly informers: InformerWork
}

export const createServerWork = (ctx: ServerContext, store: StoreClient, options: CpuOptions): ServerWork => ({
  ctx,
  cpu: new Cpu(ctx, options),
  store,
  overload: new OverloadReporter(ctx),
  informers: new InformerWork(ctx)
})
