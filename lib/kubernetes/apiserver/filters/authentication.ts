// The filter that identifies the user. An HTTPS request is authenticated by its certificate or token, and an in-process
// request by the sender's actor address.
//
// This filter rejects nothing. A request with bad credentials is still audited, and the `authorization` filter rejects
// it.

import { type Flow, machineOf } from '../../../runtime/actor/index.js'
import { controllerMetadata } from '../../controllers/metadata.js'
import { dnsActor, dnsUser, floodClientActor, flooderActor } from '../../names/index.js'
import { userOfFlood } from '../authentication/flood-user.js'
import type { RequestAuthenticator } from '../authentication/request-authenticator.js'
import type { AuthenticationContext } from '../authentication/token-authenticator.js'
import {
  anonymous,
  authenticatedGroup,
  mastersGroup,
  nodesGroup,
  serviceAccount,
  type User
} from '../authentication/user.js'
import type { Exchange, Filter } from './filter.js'

export const authentication = (deps: {
  authenticator: RequestAuthenticator
  authentication: AuthenticationContext
}): Filter => ({
  before(exchange) {
    const { origin, incoming } = exchange
    const user =
      origin.by === 'http'
        ? deps.authenticator.authenticate(deps.authentication, origin.request)
        : (incoming.user ?? userOfMessage(origin.from, incoming.floodUser))
    if (user !== undefined && 'next' in user) return awaitUser(exchange, user)
    incoming.user = user
  }
})

function* awaitUser({ incoming }: Exchange, user: Flow<User | undefined>): Flow<void> {
  incoming.user = yield* user
}

/** Another actor that names a user is not authenticated. */
function userOfMessage(from: string, floodUser: string | undefined): User | undefined {
  if (floodUser === undefined) return userOfAddress(from)
  const isFlood = from === flooderActor || from === `${machineOf(from)}/${floodClientActor}`
  return isFlood ? userOfFlood(floodUser) : undefined
}

const cachedUsersMax = 8192
const userCache = new Map<string, User>()

/** Returns the user for an actor address. Sender addresses cannot be forged, because the host sets them. */
export function userOfAddress(address: string): User {
  const user = userCache.get(address) ?? deriveUser(address)
  if (userCache.size >= cachedUsersMax) userCache.clear()
  userCache.set(address, user)
  return user
}

function deriveUser(address: string): User {
  const machine = machineOf(address)
  const actor = address.slice(machine.length + 1)
  switch (actor) {
    case 'scheduler':
      return componentUser('system:kube-scheduler')
    case 'controller-manager':
      return controllerManagerUser
    case 'apiserver':
      return { name: 'system:apiserver', groups: [mastersGroup, authenticatedGroup] }
    case 'kubelet':
      return { name: `system:node:${machine}`, groups: [nodesGroup, authenticatedGroup] }
    case 'kube-proxy':
      return componentUser('system:kube-proxy')
    case 'reconciler': // This is a user's controller, which runs on its own machine.
      return componentUser(`kabuki:${machine}`)
  }
  if (actor.startsWith('scheduler-plugin-')) return componentUser('system:kube-scheduler')
  if (address === dnsActor) return componentUser(dnsUser)
  if (machine === 'root') return { name: 'system:root', groups: [mastersGroup, authenticatedGroup] }
  const controller = controllerMetadata.find(({ name }) => name === actor)
  if (controller === undefined) return anonymous
  if (controller.actsAsManager === true) return controllerManagerUser
  return serviceAccount('kube-system', controller.serviceAccount ?? actor)
}

const componentUser = (name: string): User => ({ name, groups: [authenticatedGroup] })
const controllerManagerUser = componentUser('system:kube-controller-manager')
