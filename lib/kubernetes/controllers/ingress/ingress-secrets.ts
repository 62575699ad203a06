// Loads and caches the Secrets that Ingresses reference. Only Secret metadata is watched, because the cluster's other
// Secrets could take gigabytes of memory.

import type { Flow } from '../../../runtime/actor/index.js'
import { type Informer, resources } from '../../client/index.js'
import type { Ingress, Secret } from '../../kinds/index.js'
import type { ControllerScope } from '../controller-framework.js'
import { authSecretKeyOf } from './ingress-annotations.js'

export class IngressSecrets {
  readonly informer: Informer<Secret>
  readonly #scope: ControllerScope
  #cache: ReadonlyMap<string, Secret> = new Map()

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.informer = scope.informer({ resource: resources.secrets, metadataOnly: true })
  }

  /**
   * Returns the referenced Secrets that exist, keyed by `namespace/name`, or undefined if a read fails. Only Secrets
   * that have changed are fetched again.
   */
  *loadReferenced(ingresses: readonly Ingress[]): Flow<ReadonlyMap<string, Secret> | undefined> {
    const secrets = new Map<string, Secret>()
    for (const key of new Set(ingresses.flatMap(secretKeysOf))) {
      const metadata = this.informer.store.get(key)?.metadata
      if (metadata === undefined) continue
      let secret = this.#cache.get(key)
      if (secret?.metadata.resourceVersion !== metadata.resourceVersion) {
        const { namespace, name } = metadata
        const read = yield* this.#scope.client.list(resources.secrets, {
          namespace,
          fieldSelector: `metadata.name=${name}`
        })
        if (!read.ok) return undefined
        secret = read.value.items[0]
      }
      if (secret !== undefined) secrets.set(key, secret)
    }
    this.#cache = secrets
    return secrets
  }
}

const secretKeysOf = (ingress: Ingress): readonly string[] => [
  ...(ingress.spec.tls ?? []).map(({ secretName }) => `${ingress.metadata.namespace}/${secretName}`),
  authSecretKeyOf(ingress)
]
