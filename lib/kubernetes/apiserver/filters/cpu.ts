// The filters that make a request wait for the server's cores: when it arrives, when it has its seats, and before its
// response. Without prices they have no hooks. No priority level is exempt from them.

import { isTool } from '../cpu/clients.js'
import { PricedRequest } from '../cpu/priced-request.js'
import type { ServerWork } from '../cpu/server-work.js'
import { TooManyRequests } from '../flowcontrol/too-many-requests.js'
import type { Exchange, Filter } from './filter.js'

interface CpuDependencies {
  readonly work: ServerWork | undefined
}

/** A tool's gets and writes stand for those of a user, such as a probe of the API. */
const isObservation = ({ incoming, attributes: { verb } }: Exchange): boolean =>
  (verb === 'list' || verb === 'watch') && isTool(incoming.user)

export function cpuArrival({ work }: CpuDependencies): Filter {
  if (work === undefined) return {}
  return {
    before(exchange) {
      if (isObservation(exchange)) return
      exchange.work = new PricedRequest(work, exchange.incoming, exchange.target)
      exchange.incoming.work = exchange.work
      return exchange.work.arrive()
    },
    end: exchange => exchange.work?.finish(exchange.answer?.error instanceof TooManyRequests)
  }
}

export const cpuHandler = ({ work }: CpuDependencies): Filter =>
  work === undefined ? {} : { before: exchange => exchange.work?.handle(exchange.call) }

export const cpuResponse = ({ work }: CpuDependencies): Filter =>
  work === undefined ? {} : { after: exchange => exchange.answer && exchange.work?.respond() }
