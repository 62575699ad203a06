// The filter that handles impersonation (`kubectl --as`). If the impersonation is allowed, the rest of the chain sees
// the impersonated user.

import { fieldValues } from '../../../io/sockets/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { errors } from '../../object/index.js'
import { extraOf, valuesOf } from '../authentication/request-header.js'
import type { User } from '../authentication/user.js'
import { type AuthorizationContext, attributesOf } from '../authorization/authorizer.js'
import { ImpersonationModes, impersonate } from '../authorization/impersonation.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import { parseTarget } from '../request/request-info.js'
import type { Filter } from './filter.js'

const headerPrefix = 'impersonate-'

export function impersonation({
  authorization,
  registry: { gates }
}: {
  authorization: AuthorizationContext
  registry: { gates: Gates }
}): Filter {
  const modes = new ImpersonationModes(authorization)
  function* applyImpersonation(user: User, incoming: IncomingRequest): Flow<void> {
    const requestedUser = parseImpersonatedUser(incoming, gates)
    if (requestedUser === undefined) return
    const { method, url } = incoming
    const allowed = yield* gates.has('ConstrainedImpersonation')
      ? modes.impersonate(user, requestedUser, attributesOf(method, parseTarget(method, url)))
      : impersonate(authorization, user, requestedUser)
    incoming.user = allowed.user
    incoming.auditRecord?.recordImpersonation(allowed.user, allowed.constraint)
  }
  return {
    before({ incoming }) {
      if (incoming.user === undefined) return
      for (const name in incoming.headers)
        if (name.startsWith(headerPrefix)) return applyImpersonation(incoming.user, incoming)
    }
  }
}

function parseImpersonatedUser(incoming: IncomingRequest, gates: Gates): User | undefined {
  const [name = ''] = fieldValues(incoming, 'impersonate-user')
  const [uid = ''] = fieldValues(incoming, 'impersonate-uid')
  const groups = valuesOf(incoming, 'impersonate-group')
  const extra = extraOf(incoming, ['impersonate-extra-'])
  const requestedUser = { name, groups, ...(uid === '' ? {} : { uid }), ...(extra === undefined ? {} : { extra }) }
  if (name !== '') return requestedUser
  if (uid === '' && groups.length === 0 && extra === undefined) return undefined
  const message =
    'a request that impersonates groups, a uid or extra fields must impersonate a user, too (Impersonate-User)'
  throw gates.has('ImpersonationBadRequest') ? errors.badRequest(message) : errors.internalError(message)
}
