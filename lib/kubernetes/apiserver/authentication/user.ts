// Authentication: who asks. Over HTTPS the client certificate says so; inside the process the sender's address does.

import type { HttpRequest } from '../../../io/http/index.js'
import { machineOf } from '../../../runtime/actor/index.js'
import { hasController } from '../authorization/rbac/default-policy.js'

export interface User {
  readonly name: string
  readonly groups: readonly string[]
  readonly uid?: string
  readonly extra?: Readonly<Record<string, readonly string[]>>
}

/** As reviews show it. */
export const userInfoOf = ({ name, uid, groups, extra }: User): object => ({
  username: name,
  ...(uid === undefined ? {} : { uid }),
  groups,
  ...(extra === undefined ? {} : { extra })
})

export const authenticated = 'system:authenticated'
export const unauthenticated = 'system:unauthenticated'
export const anonymous: User = { name: 'system:anonymous', groups: [unauthenticated] }
export const mastersGroup = 'system:masters'
export const nodesGroup = 'system:nodes'

/**
 * As upstream: of a certificate the common name is the user, the organizations are its groups; who shows nothing is anonymous. Undefined: what it
 * shows is not good. `holder`: whose token it shows.
 */
export function userOfRequest(request: HttpRequest, holder: User | undefined): User | undefined {
  const { client, refusedCertificate } = request
  if (client !== null) return userOfClient(client)
  if (refusedCertificate) return undefined
  return tokenOf(request) === undefined ? anonymous : holder
}

/** By the subject of a certificate, which is one value for all requests of a connection. */
const certified = new WeakMap<object, User>()

function userOfClient(client: NonNullable<HttpRequest['client']>): User {
  const known = certified.get(client)
  if (known !== undefined) return known
  const { commonName, organizations, digest } = client
  const extra = digest === undefined ? {} : { extra: { 'authentication.kubernetes.io/credential-id': [`X509SHA256=${digest}`] } }
  const user: User = { name: commonName, groups: [...organizations, authenticated], ...extra }
  certified.set(client, user)
  return user
}

/** The token that counts: who has a certificate needs none. */
export const tokenOf = ({ client, headers }: HttpRequest): string | undefined =>
  client === null ? /^\s*bearer +(\S+)/i.exec(headers.authorization ?? '')?.[1] : undefined

/**
 * Whether the answer depends on the roles and accounts that the store has. Who comes while they are not read yet waits for them; components,
 * which come by message, have the default roles at once.
 */
export const needsRoles = ({ path, client }: HttpRequest): boolean =>
  /^\/apis?\//.test(path) && client?.organizations.includes(mastersGroup) !== true

const knownMax = 8192
const known = new Map<string, User>()

/** Addresses cannot be forged: the host writes them. */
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
    case 'serviceaccount-token-controller': // As upstream, whose other controllers could not do without it.
      return component('system:kube-controller-manager')
    case 'apiserver':
      return { name: 'system:apiserver', groups: [mastersGroup, authenticated] }
    case 'kubelet':
      return { name: `system:node:${machine}`, groups: [nodesGroup, authenticated] }
    case 'kube-proxy':
      return component('system:kube-proxy')
  }
  // Many nodes in one thread: `worker-1/kubelet-7` is the kubelet of the node of that name.
  const { node } = /^kubelet-(?<node>.+)$/.exec(actor)?.groups ?? {}
  if (node !== undefined) return { name: `system:node:${node}`, groups: [nodesGroup, authenticated] }
  if (actor.startsWith('scheduler-plugin-')) return component('system:kube-scheduler')
  if (machine === 'root') return { name: 'system:root', groups: [mastersGroup, authenticated] }
  const controller = accounts[actor] ?? actor
  return hasController(controller) ? serviceAccount('kube-system', controller) : anonymous
}

/** Service accounts of the controllers that are called otherwise here: upstream's, whose roles they have. */
const accounts: Readonly<Record<string, string>> = {
  'daemonset-controller': 'daemon-set-controller',
  'garbage-collector': 'generic-garbage-collector',
  'node-lifecycle-controller': 'node-controller',
  'serviceaccount-controller': 'service-account-controller',
  'local-path-provisioner': 'persistent-volume-binder',
  'certificatesigningrequest-signing-controller': 'certificate-controller',
  'certificatesigningrequest-approving-controller': 'certificate-controller',
  'certificatesigningrequest-cleaner-controller': 'certificate-controller',
  'service-cidr-controller': 'service-cidrs-controller',
  'bootstrap-signer-controller': 'bootstrap-signer',
  'token-cleaner-controller': 'token-cleaner',
  'storage-protection-controller': 'pvc-protection-controller'
}

const component = (name: string): User => ({ name, groups: [authenticated] })

export const serviceAccount = (namespace: string, name: string): User => ({
  name: `system:serviceaccount:${namespace}:${name}`,
  groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, authenticated]
})
