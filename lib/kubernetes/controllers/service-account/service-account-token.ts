// Fills each Secret of type `kubernetes.io/service-account-token` with a token for the ServiceAccount that it names,
// and deletes the Secret when that account is deleted. This is upstream's tokens controller.
//
// The token is bound to the Secret and has the maximum allowed lifetime.

import type { Flow } from '../../../runtime/actor/index.js'
import { resourcePath, resources } from '../../client/index.js'
import type { Secret } from '../../kinds/index.js'
import { type ApiObject, isBeingDeleted, objectKey } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'

const nameAnnotation = 'kubernetes.io/service-account.name'
const uidAnnotation = 'kubernetes.io/service-account.uid'
const tokenSecretType = 'kubernetes.io/service-account-token'
const expirationSecondsMax = 2 ** 32

const isTokenSecret = ({ type }: Secret): boolean => type === tokenSecretType

export const serviceAccountTokenController: ControllerDefinition = {
  name: 'serviceaccount-token-controller',
  actsAsManager: true, // As upstream, because the other controllers depend on it.
  queueName: 'serviceaccount_tokens_secret',
  startTriggers: [{ resource: resources.secrets, filter: isTokenSecret }],
  start: scope => new ServiceAccountTokenController(scope)
}

class ServiceAccountTokenController {
  readonly #scope: ControllerScope
  readonly #accounts

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const secrets = scope.reconcileEach({
      workers: scope.options.concurrentServiceaccountTokenSyncs,
      resource: resources.secrets,
      filter: secret => isTokenSecret(secret) && !isBeingDeleted(secret),
      reconcile: secret => this.#reconcile(secret)
    })
    this.#accounts = scope.informer({ resource: resources.serviceAccounts })
    this.#accounts.addHandler({
      delete: ({ metadata }) => {
        for (const secret of secrets.store.values())
          if (secret.metadata.namespace === metadata.namespace && accountNameOf(secret) === metadata.name)
            secrets.requeue(objectKey(secret.metadata))
      }
    })
  }

  *#reconcile(secret: Secret): Flow<ReconcileResult> {
    const { namespace = '', uid = '' } = secret.metadata
    const { cachingClient: client, options } = this.#scope
    const account = yield* this.#getAccount(namespace, accountNameOf(secret))
    if (account === 'unknown') return 'retry'
    const annotatedUid = secret.metadata.annotations?.[uidAnnotation]
    if (account === undefined || (annotatedUid !== undefined && annotatedUid !== account.metadata.uid)) {
      const reason = `its ServiceAccount ${accountNameOf(secret)} ${account === undefined ? 'did not exist' : 'had another UID'}`
      const deletion = client.delete(resources.secrets, secret.metadata, { preconditions: { uid } })
      return doneOrRetry(yield* this.#scope.because({ reason }, deletion), 'Conflict')
    }
    const { data = {} } = secret
    const desiredData = {
      ...(options.rootCaPem !== '' && { 'ca.crt': btoa(options.rootCaPem) }),
      namespace: btoa(namespace)
    }
    const isPopulated =
      data.token !== undefined && Object.entries(desiredData).every(([name, value]) => data[name] === value)
    if (isPopulated && annotatedUid !== undefined) return 'done'
    const token = data.token ?? (yield* this.#requestToken(secret))
    if (token === undefined) return 'retry'
    const annotations = { ...secret.metadata.annotations, [uidAnnotation]: account.metadata.uid ?? '' }
    const metadata = { ...secret.metadata, annotations }
    return doneOrRetry(
      yield* client.update(resources.secrets, { ...secret, metadata, data: { ...data, ...desiredData, token } }),
      'Conflict'
    )
  }

  /**
   * Looks up a ServiceAccount. A cache miss is confirmed with a live read, because the account may have been created
   * just before the Secret.
   */
  *#getAccount(namespace: string, name: string): Flow<ApiObject | undefined | 'unknown'> {
    const cached = this.#accounts.store.get(`${namespace}/${name}`)
    if (cached !== undefined) return cached
    const found = yield* this.#scope.client.get(resources.serviceAccounts, { namespace, name })
    if (found.ok) return found.value
    return found.error.reason === 'NotFound' ? undefined : 'unknown'
  }

  /** Requests a token that is bound to the Secret, and returns it base64-encoded for the Secret's data. */
  *#requestToken({ metadata: { namespace, name = '', uid = '', annotations = {} } }: Secret): Flow<string | undefined> {
    const boundObjectRef = { apiVersion: 'v1', kind: 'Secret', name, uid }
    const body = {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenRequest',
      spec: { expirationSeconds: expirationSecondsMax, boundObjectRef }
    }
    const path = resourcePath(
      resources.serviceAccounts,
      { namespace, name: annotations[nameAnnotation] ?? '' },
      'token'
    )
    const response = yield* this.#scope.client.call<{ status?: { token?: string } }>('POST', path, body)
    const token = response.ok ? response.value.status?.token : undefined
    return token === undefined ? undefined : btoa(token)
  }
}

const accountNameOf = ({ metadata }: Secret): string => metadata.annotations?.[nameAnnotation] ?? ''
