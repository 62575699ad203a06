// Impersonation: a user who asks as another one (`kubectl --as`), as upstream's filter has it (endpoints/filters/impersonation.go).
//
// Whoever asks must be allowed to `impersonate` each thing it claims: the user, its groups, uid and extra fields. From there on it is that user.

import { fieldValues } from '../../../io/sockets/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import { extraOf, valuesOf } from '../authentication/request-header.js'
import { anonymous, authenticated, serviceAccount, type User, unauthenticated } from '../authentication/user.js'
import { type Attributes, type Authorizing, requireAllowed } from '../authorization/authorizer.js'
import type { Incoming } from '../request/incoming.js'
import type { Filter } from './filter.js'

const prefix = 'impersonate-'
const accountName = /^system:serviceaccount:([^:]+):([^:]+)$/

export const impersonation = ({ authorization }: { authorization: Authorizing }): Filter => ({
  before({ incoming }) {
    if (incoming.user === undefined) return
    for (const name in incoming.headers) if (name.startsWith(prefix)) return impersonate(authorization, incoming.user, incoming)
  }
})

function* impersonate(authorization: Authorizing, user: User, incoming: Incoming): Flow<void> {
  const [name = ''] = fieldValues(incoming, 'impersonate-user')
  const [uid = ''] = fieldValues(incoming, 'impersonate-uid')
  const groups = valuesOf(incoming, 'impersonate-group')
  const extra = extraOf(incoming, ['impersonate-extra-'])
  if (name === '') {
    if (uid === '' && groups.length === 0 && extra === undefined) return
    throw errors.internalError('a request that impersonates groups, a uid or extra fields must impersonate a user, too (Impersonate-User)')
  }
  const check = (attributes: Attributes): Flow<void> => requireAllowed(authorization, user, attributes)
  const account = accountName.exec(name)
  const [, namespace = '', accountOf = ''] = account ?? []
  yield* check(account === null ? claim('users', name) : { ...claim('serviceaccounts', accountOf), namespace })
  for (const group of groups) yield* check(claim('groups', group))
  const group = 'authentication.k8s.io'
  for (const [key, values] of Object.entries(extra ?? {})) {
    for (const value of values) yield* check({ ...claim('userextras', value), group, subresource: key })
  }
  if (uid !== '') yield* check({ ...claim('uids', uid), group })
  const own = groups.length > 0 || account === null ? groups : serviceAccount(namespace, accountOf).groups
  incoming.user = { name, groups: withLogin(name, own), ...(uid === '' ? {} : { uid }), ...(extra === undefined ? {} : { extra }) }
  incoming.audited?.impersonates(incoming.user)
}

const claim = (resource: string, name: string): Attributes => ({
  verb: 'impersonate',
  group: '',
  resource,
  subresource: '',
  namespace: '',
  name
})

/** Everybody belongs to those who have logged in, or to those who have not, unless the groups given say which. */
function withLogin(name: string, groups: readonly string[]): readonly string[] {
  if (name === anonymous.name) return groups.includes(unauthenticated) ? groups : [...groups, unauthenticated]
  return groups.includes(authenticated) || groups.includes(unauthenticated) ? groups : [...groups, authenticated]
}
