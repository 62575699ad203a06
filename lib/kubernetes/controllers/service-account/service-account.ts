// Ensures that every active namespace has a ServiceAccount named `default` and the ConfigMap `kube-root-ca.crt`, which
// pods use to verify the API server. This combines upstream's serviceaccount and root-ca-certificate-publisher
// controllers.

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiResult, isNamespaceTerminating, resources } from '../../client/index.js'
import type { Namespace } from '../../kinds/index.js'
import { type ApiObject, semanticEqual } from '../../object/index.js'
import { controllerRoleRules } from '../../roles/index.js'
import type { ControllerDefinition, ControllerScope, ReconcileResult } from '../controller-framework.js'

const rootCaConfigMapName = 'kube-root-ca.crt'
const rootCaKey = 'ca.crt'
const descriptionAnnotation = 'kubernetes.io/description'

export const serviceAccountController: ControllerDefinition = {
  name: 'serviceaccount-controller',
  serviceAccount: 'service-account-controller',
  // This controller also publishes the cluster's CA.
  extraRules: controllerRoleRules['root-ca-cert-publisher'] ?? [],
  start: scope => new ServiceAccountController(scope)
}

class ServiceAccountController {
  readonly #scope: ControllerScope
  readonly #publisherClient
  readonly #namespaces
  readonly #accounts
  readonly #configMaps

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const queue = scope.loop({
      objectOf: name => this.#namespaces.store.get(name),
      reconcile: key => this.#reconcile(key)
    })
    this.#publisherClient = scope.client.withOwnRateLimit()
    const enqueueNamespaceOf =
      (name: string) =>
      ({ metadata }: ApiObject): void => {
        if (metadata.name === name) queue.add(metadata.namespace ?? '')
      }
    const enqueueForRootCa = enqueueNamespaceOf(rootCaConfigMapName)
    this.#namespaces = scope.informer({ resource: resources.namespaces })
    this.#accounts = scope.informer({ resource: resources.serviceAccounts })
    this.#configMaps = scope.informer({ resource: resources.configMaps })
    this.#namespaces.addHandler({
      add: ({ metadata }) => queue.add(metadata.name ?? ''),
      update: (_, { metadata }) => queue.add(metadata.name ?? '')
    })
    this.#accounts.addHandler({ delete: enqueueNamespaceOf('default') })
    this.#configMaps.addHandler({ update: (_, configMap) => enqueueForRootCa(configMap), delete: enqueueForRootCa })
  }

  *#reconcile(name: string): Flow<ReconcileResult> {
    if (!isNamespaceActive(this.#namespaces.store.get(name))) return 'done'
    // Publish the certificate first. Pods are admitted only once the ServiceAccount exists, so the ConfigMap that they
    // mount is then already there.
    const isPublished = yield* this.#publishRootCa(name)
    return (yield* this.#ensureDefaultAccount(name)) && isPublished ? 'done' : 'retry'
  }

  *#ensureDefaultAccount(namespace: string): Flow<boolean> {
    if (this.#accounts.store.get(`${namespace}/default`) !== undefined) return true
    return needsNoRetry(
      yield* this.#scope.client.create(resources.serviceAccounts, { metadata: { namespace, name: 'default' } })
    )
  }

  *#publishRootCa(name: string): Flow<boolean> {
    const client = this.#publisherClient
    const { rootCaPem } = this.#scope.options
    const existing = this.#configMaps.store.get(`${name}/${rootCaConfigMapName}`)
    const data = { [rootCaKey]: rootCaPem }
    const hasDescription = (existing?.metadata.annotations?.[descriptionAnnotation] ?? '') !== ''
    if (rootCaPem === '' || (semanticEqual(existing?.data, data) && hasDescription)) return true
    const written = yield* existing === undefined
      ? client.create(resources.configMaps, {
          metadata: { namespace: name, name: rootCaConfigMapName, annotations: rootCaAnnotations },
          data
        })
      : client.update(resources.configMaps, {
          ...existing,
          metadata: { ...existing.metadata, annotations: { ...existing.metadata.annotations, ...rootCaAnnotations } },
          data
        })
    return needsNoRetry(written)
  }
}

const rootCaAnnotations = {
  [descriptionAnnotation]: 'Contains a CA bundle that can be used to verify the kube-apiserver of this cluster.'
}

const isNamespaceActive = (namespace: Namespace | undefined): boolean =>
  namespace !== undefined &&
  namespace.status?.phase !== 'Terminating' &&
  namespace.metadata.deletionTimestamp === undefined

const needsNoRetry = (result: ApiResult<unknown>): boolean =>
  result.ok || result.error.reason === 'AlreadyExists' || isNamespaceTerminating(result.error)
