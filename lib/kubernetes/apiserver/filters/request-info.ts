// RequestInfo: reads from the method and the path what a request asks for. A path that cannot be read is refused.

import { attributesOf } from '../authorization/authorizer.js'
import { parseTarget } from '../request/request-info.js'
import type { Filter } from './filter.js'

export const requestInfo = (): Filter => ({
  before(exchange) {
    const { method, url } = exchange.incoming
    exchange.target = parseTarget(method, url)
    exchange.attributes = attributesOf(method, exchange.target)
  }
})
