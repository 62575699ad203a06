// The filter that notifies the HTTP port when a client on another machine presents a valid token. Until then, the port
// applies the limits for unauthenticated peers to the connection.

import { httpPort } from '../../../io/http/index.js'
import type { Context } from '../../../runtime/actor/index.js'
import { unauthenticatedGroup } from '../authentication/user.js'
import type { Filter } from './filter.js'

export const authenticatedConnections = ({
  ctx
}: {
  readonly ctx: Pick<Context<unknown>, 'port' | 'tell'>
}): Filter => ({
  before({ origin, incoming }) {
    if (origin.by !== 'http' || origin.request.isOfStranger !== true) return
    if (incoming.user?.groups.includes(unauthenticatedGroup) === false)
      ctx.tell(ctx.port(httpPort), 'authenticated', { id: origin.request.id })
  }
})
