// The filter that handles impersonation (`kubectl --as`). If the impersonation is allowed, the rest of the chain sees
// the impersonated user.

import { fieldValues } from '../../../io/sockets/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { Gates } from '../../gates/index.js'
import { errors } from '../../object/index.js'
import { extraOf, valuesOf } from '../authentication/request-header.js'
import type { User } from '../authentication/user.js'
import { type Authorizing, attributesOf } from '../authorization/authorizer.js'
import { ImpersonationModes, impersonate } from '../authorization/impersonation.js'
import type { Incoming } from '../request/incoming.js'
import { parseTarget } from '../request/request-info.js'
import type { Filter } from './filter.js'

const prefix = 'impersonate-'

export function impersonation({ authorization, registry: { gates } }: { authorization: Authorizing; registry: { gates: Gates } }): Filter {
  const modes = new ImpersonationModes(authorization)
  function* become(user: User, incoming: Incoming): Flow<void> {
    const wanted = wantedBy(incoming, gates)
    if (wanted === undefined) return
    const { method, url } = incoming
    const allowed = yield* gates.has('ConstrainedImpersonation')
      ? modes.impersonate(user, wanted, attributesOf(method, parseTarget(method, url)))
      : impersonate(authorization, user, wanted)
    incoming.user = allowed.user
    incoming.audited?.impersonates(allowed.user, allowed.constraint)
  }
  return {
    before({ incoming }) {
      if (incoming.user === undefined) return
      for (const name in incoming.headers) if (name.startsWith(prefix)) return become(incoming.user, incoming)
    }
  }
}

function wantedBy(incoming: Incoming, gates: Gates): User | undefined {
  const [name = ''] = fieldValues(incoming, 'impersonate-user')
  const [uid = ''] = fieldValues(incoming, 'impersonate-uid')
  const groups = valuesOf(incoming, 'impersonate-group')
  const extra = extraOf(incoming, ['impersonate-extra-'])
  const wanted = { name, groups, ...(uid === '' ? {} : { uid }), ...(extra === undefined ? {} : { extra }) }
  if (name !== '') return wanted
  if (uid === '' && groups.length === 0 && extra === undefined) return undefined
  const why = 'a request that impersonates groups, a uid or extra fields must impersonate a user, too (Impersonate-User)'
  throw gates.has('ImpersonationBadRequest') ? errors.badRequest(why) : errors.internalError(why)
}
