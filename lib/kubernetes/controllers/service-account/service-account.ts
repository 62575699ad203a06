// Ensures that every active namespace has a ServiceAccount named `default` and the ConfigMap `kube-root-ca.crt`, which
// pods use to verify the API server. This combines upstream's serviceaccount and root-ca-certificate-publisher
// controllers.

import type { Flow } from '../../../runtime/actor/index.js'
import { isNamespaceTerminating, type Result, resources } from '../../client/index.js'
import type { Namespace } from '../../kinds/index.js'
import { semanticEqual } from '../../object/index.js'
import type { ControllerDefinition, ControllerScope, Reconciled } from '../controller.js'

const rootCa = 'kube-root-ca.crt'
const rootCaKey = 'ca.crt'
const descriptionAnnotation = 'kubernetes.io/description'

export const serviceAccountController: ControllerDefinition = {
  name: 'serviceaccount-controller',
  interests: [{ resource: resources.namespaces }],
  needs: [],
  start: scope => new ServiceAccountController(scope)
}

class ServiceAccountController {
  readonly #scope: ControllerScope
  readonly #namespaces
  readonly #accounts
  readonly #authorities

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const queue = scope.loop({ reconcile: key => this.#reconcile(key) })
    const again = ({ metadata }: { readonly metadata: { readonly namespace?: string } }): void => queue.add(metadata.namespace ?? '')
    this.#namespaces = scope.informer({ resource: resources.namespaces })
    this.#accounts = scope.informer({ resource: resources.serviceAccounts, fieldSelector: 'metadata.name=default', metadataOnly: true })
    this.#authorities = scope.informer({ resource: resources.configMaps, fieldSelector: `metadata.name=${rootCa}` })
    this.#namespaces.addHandler({
      add: ({ metadata }) => queue.add(metadata.name ?? ''),
      update: (_, { metadata }) => queue.add(metadata.name ?? '')
    })
    this.#accounts.addHandler({ delete: again })
    this.#authorities.addHandler({ update: (_, now) => again(now), delete: again })
  }

  *#reconcile(name: string): Flow<Reconciled> {
    if (!stays(this.#namespaces.store.get(name))) return 'done'
    // Publish the certificate first. Pods are admitted only once the ServiceAccount exists, so the ConfigMap that they
    // mount is then already there.
    const isPublished = yield* this.#publish(name)
    return (yield* this.#makeAccount(name)) && isPublished ? 'done' : 'retry'
  }

  *#makeAccount(namespace: string): Flow<boolean> {
    if (this.#accounts.store.get(`${namespace}/default`) !== undefined) return true
    return isSettled(yield* this.#scope.client.create(resources.serviceAccounts, { metadata: { namespace, name: 'default' } }))
  }

  *#publish(name: string): Flow<boolean> {
    const { client, options } = this.#scope
    const { rootCaPem } = options
    const known = this.#authorities.store.get(`${name}/${rootCa}`)
    const data = { [rootCaKey]: rootCaPem }
    const isDescribed = (known?.metadata.annotations?.[descriptionAnnotation] ?? '') !== ''
    if (rootCaPem === '' || (semanticEqual(known?.data, data) && isDescribed)) return true
    const written = yield* known === undefined
      ? client.create(resources.configMaps, { metadata: { namespace: name, name: rootCa, annotations: described }, data })
      : client.update(resources.configMaps, {
          ...known,
          metadata: { ...known.metadata, annotations: { ...known.metadata.annotations, ...described } },
          data
        })
    return isSettled(written)
  }
}

const described = { [descriptionAnnotation]: 'Contains a CA bundle that can be used to verify the kube-apiserver of this cluster.' }

const stays = (namespace: Namespace | undefined): boolean =>
  namespace !== undefined && namespace.status?.phase !== 'Terminating' && namespace.metadata.deletionTimestamp === undefined

const isSettled = (result: Result<unknown>): boolean =>
  result.ok || result.error.reason === 'AlreadyExists' || isNamespaceTerminating(result.error)
