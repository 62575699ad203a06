// Fills each Secret of type `kubernetes.io/service-account-token` with a token for the ServiceAccount that it names,
// and deletes the Secret when that account is deleted. This is upstream's tokens controller.
//
// The token is bound to the Secret and has the maximum allowed lifetime.

import type { Flow } from '../../../runtime/actor/index.js'
import { resourcePath, resources } from '../../client/index.js'
import type { Secret } from '../../kinds/index.js'
import { type ApiObject, isBeingDeleted, objectKey } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'

const nameAnnotation = 'kubernetes.io/service-account.name'
const uidAnnotation = 'kubernetes.io/service-account.uid'
const type = 'kubernetes.io/service-account-token'
const secondsMax = 2 ** 32

export const serviceAccountTokenController: ControllerDefinition = {
  name: 'serviceaccount-token-controller',
  interests: [
    { resource: resources.secrets, wants: ({ metadata }, deleted) => !deleted && metadata.annotations?.[nameAnnotation] !== undefined }
  ],
  needs: [],
  start: scope => new ServiceAccountTokenController(scope)
}

class ServiceAccountTokenController {
  readonly #scope: ControllerScope
  readonly #accounts

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const secrets = scope.keep({
      resource: resources.secrets,
      fieldSelector: `type=${type}`,
      wants: secret => !isBeingDeleted(secret),
      reconcile: secret => this.#reconcile(secret)
    })
    this.#accounts = scope.informer({ resource: resources.serviceAccounts, metadataOnly: true })
    this.#accounts.addHandler({
      delete: ({ metadata }) => {
        for (const secret of secrets.store.values())
          if (secret.metadata.namespace === metadata.namespace && accountOf(secret) === metadata.name)
            secrets.again(objectKey(secret.metadata))
      }
    })
  }

  *#reconcile(secret: Secret): Flow<Reconciled> {
    const { namespace = '', uid = '' } = secret.metadata
    const { client, options } = this.#scope
    const account = yield* this.#account(namespace, accountOf(secret))
    if (account === 'unknown') return 'retry'
    const known = secret.metadata.annotations?.[uidAnnotation]
    if (account === undefined || (known !== undefined && known !== account.metadata.uid)) {
      return doneIf(yield* client.delete(resources.secrets, secret.metadata, { preconditions: { uid } }), 'Conflict')
    }
    const { data = {} } = secret
    const wanted = { ...(options.rootCaPem !== '' && { 'ca.crt': btoa(options.rootCaPem) }), namespace: btoa(namespace) }
    const isWhole = data.token !== undefined && Object.entries(wanted).every(([name, value]) => data[name] === value)
    if (isWhole && known !== undefined) return 'done'
    const token = data.token ?? (yield* this.#token(secret))
    if (token === undefined) return 'retry'
    const annotations = { ...secret.metadata.annotations, [uidAnnotation]: account.metadata.uid ?? '' }
    const metadata = { ...secret.metadata, annotations }
    return doneIf(yield* client.update(resources.secrets, { ...secret, metadata, data: { ...data, ...wanted, token } }), 'Conflict')
  }

  /**
   * Looks up a ServiceAccount. A cache miss is confirmed with a live read, because the account may have been created
   * just before the Secret.
   */
  *#account(namespace: string, name: string): Flow<ApiObject | undefined | 'unknown'> {
    const known = this.#accounts.store.get(`${namespace}/${name}`)
    if (known !== undefined) return known
    const found = yield* this.#scope.client.get(resources.serviceAccounts, { namespace, name })
    if (found.ok) return found.value
    return found.error.reason === 'NotFound' ? undefined : 'unknown'
  }

  /** Requests a token that is bound to the Secret, and returns it base64-encoded for the Secret's data. */
  *#token({ metadata: { namespace, name = '', uid = '', annotations = {} } }: Secret): Flow<string | undefined> {
    const boundObjectRef = { apiVersion: 'v1', kind: 'Secret', name, uid }
    const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: { expirationSeconds: secondsMax, boundObjectRef } }
    const path = resourcePath(resources.serviceAccounts, { namespace, name: annotations[nameAnnotation] ?? '' }, 'token')
    const made = yield* this.#scope.client.call<{ status?: { token?: string } }>('POST', path, body)
    const token = made.ok ? made.value.status?.token : undefined
    return token === undefined ? undefined : btoa(token)
  }
}

const accountOf = ({ metadata }: Secret): string => metadata.annotations?.[nameAnnotation] ?? ''
