// The filter that identifies the user. An HTTPS request is authenticated by its certificate or token, and an in-process
// request by the sender's actor address.
//
// This filter rejects nothing. A request with bad credentials is still audited, and the `authorization` filter rejects
// it.

import { type Flow, machineOf } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import { dnsActor, dnsUser } from '../../names/index.js'
import type { RequestAuthenticator } from '../authentication/request-authenticator.js'
import type { Authenticating } from '../authentication/token-authenticator.js'
import { anonymous, authenticated, mastersGroup, nodesGroup, serviceAccount, type User } from '../authentication/user.js'
import { hasController } from '../authorization/rbac/default-policy.js'
import type { Exchange, Filter } from './filter.js'

export const authentication = (parts: { authenticator: RequestAuthenticator; authentication: Authenticating }): Filter => ({
  before(exchange) {
    const { origin, incoming } = exchange
    const user =
      origin.by === 'http'
        ? parts.authenticator.userBehind(parts.authentication, origin.request)
        : (incoming.user ?? userOfAddress(origin.from))
    if (user !== undefined && 'next' in user) return awaitUser(exchange, user)
    incoming.user = user
  }
})

function* awaitUser({ incoming }: Exchange, user: Flow<User | undefined>): Flow<void> {
  incoming.user = yield* user
}

const knownMax = 8192
const known = new Map<string, User>()

/** Returns the user for an actor address. Sender addresses cannot be forged, because the host sets them. */
export function userOfAddress(address: string): User {
  const user = known.get(address) ?? userAnew(address)
  if (known.size >= knownMax) known.clear()
  known.set(address, user)
  return user
}

function userAnew(address: string): User {
  const machine = machineOf(address)
  const actor = address.slice(machine.length + 1)
  switch (actor) {
    case 'scheduler':
      return component('system:kube-scheduler')
    case 'controller-manager':
    // As upstream, the token controller uses the controller manager's identity, because the other controllers depend on it.
    case 'serviceaccount-token-controller':
      return component('system:kube-controller-manager')
    case 'apiserver':
      return { name: 'system:apiserver', groups: [mastersGroup, authenticated] }
    case 'kubelet':
      return { name: `system:node:${machine}`, groups: [nodesGroup, authenticated] }
    case 'kube-proxy':
      return component('system:kube-proxy')
    case 'reconciler': // This is a user's controller, which runs on its own machine.
      return component(`kabuki:${machine}`)
  }
  // When many nodes share a thread, the actor name contains the node name. For example, `worker-1/kubelet-7` is the
  // kubelet of node `7`.
  const { node } = /^kubelet-(?<node>.+)$/.exec(actor)?.groups ?? {}
  if (node !== undefined) return { name: `system:node:${node}`, groups: [nodesGroup, authenticated] }
  if (actor.startsWith('scheduler-plugin-')) return component('system:kube-scheduler')
  if (address === dnsActor) return component(dnsUser)
  if (machine === 'root') return { name: 'system:root', groups: [mastersGroup, authenticated] }
  const controller = getOwn(accounts, actor) ?? actor
  return hasController(controller) ? serviceAccount('kube-system', controller) : anonymous
}

/** Maps a controller to the upstream service account whose roles it uses, where the two names differ. */
const accounts: Readonly<Record<string, string>> = {
  'daemonset-controller': 'daemon-set-controller',
  'garbage-collector': 'generic-garbage-collector',
  'node-lifecycle-controller': 'node-controller',
  'serviceaccount-controller': 'service-account-controller',
  'local-path-provisioner': 'persistent-volume-binder',
  'certificatesigningrequest-signing-controller': 'certificate-controller',
  'certificatesigningrequest-approving-controller': 'certificate-controller',
  'certificatesigningrequest-cleaner-controller': 'certificate-controller',
  'podcertificaterequest-cleaner-controller': 'podcertificaterequestcleaner',
  'kube-apiserver-serving-clustertrustbundle-publisher-controller': 'kube-apiserver-serving-clustertrustbundle-publisher',
  'service-cidr-controller': 'service-cidrs-controller',
  'bootstrap-signer-controller': 'bootstrap-signer',
  'token-cleaner-controller': 'token-cleaner',
  'unused-claim-controller': 'pvc-protection-controller',
  'storage-protection-controller': 'pvc-protection-controller'
}

const component = (name: string): User => ({ name, groups: [authenticated] })
