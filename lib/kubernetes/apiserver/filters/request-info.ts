// The filter that derives a request's target and attributes from its method and path. It rejects a path that cannot be
// parsed.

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
