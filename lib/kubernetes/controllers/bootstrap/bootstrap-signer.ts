// The bootstrap signer signs the `cluster-info` ConfigMap in kube-public with every bootstrap token that is enabled for
// signing. A joining machine discovers the cluster through this ConfigMap, and uses its token to verify that the
// content is authentic.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { ConfigMap, Secret } from '../../kinds/index.js'
import { objectKey, sameMap } from '../../object/index.js'
import { type ControllerDefinition, type ControllerScope, doneIf, type Reconciled } from '../controller.js'
import { detachedSignature, expiresMs, isBootstrapToken, signingToken, tokenNamespace, tokenType } from './bootstrap-token.js'

const info = { namespace: 'kube-public', name: 'cluster-info' }
const signaturePrefix = 'jws-kubeconfig-'

export const bootstrapSigner: ControllerDefinition = {
  name: 'bootstrap-signer-controller',
  interests: [{ resource: resources.secrets, wants: isBootstrapToken }],
  needs: [],
  startsOnFailover: true,
  start: scope => new BootstrapSigner(scope)
}

class BootstrapSigner {
  readonly #scope: ControllerScope
  readonly #secrets

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const { namespace, name } = info
    const fieldSelector = `metadata.name=${name}`
    const maps = scope.keep({ resource: resources.configMaps, namespace, fieldSelector, reconcile: map => this.#sign(map) })
    this.#secrets = scope.informer({ resource: resources.secrets, namespace: tokenNamespace, fieldSelector: `type=${tokenType}` })
    const again = (secret: Secret): void => {
      maps.again(objectKey(info))
      const leftMs = expiresMs(secret) - scope.ctx.clusterMs
      if (leftMs > 0 && leftMs < Number.POSITIVE_INFINITY) maps.again(objectKey(info), leftMs)
    }
    this.#secrets.addHandler({ add: again, update: (_, secret) => again(secret), delete: again })
  }

  *#sign(map: ConfigMap): Flow<Reconciled> {
    const data = signed(map.data ?? {}, this.#secrets.store.values(), this.#scope.ctx.clusterMs)
    return sameMap(data, map.data) ? 'done' : doneIf(yield* this.#scope.client.update(resources.configMaps, { ...map, data }), 'Conflict')
  }
}

type Data = Readonly<Record<string, string>>

/**
 * Returns the data with one signature for each valid token, and without any other signatures. Data without a kubeconfig
 * is returned unchanged.
 */
export function signed(data: Data, secrets: Iterable<Secret>, nowMs: number): Data {
  const { kubeconfig } = data
  if (kubeconfig === undefined) return data
  const next = Object.fromEntries(Object.entries(data).filter(([name]) => !name.startsWith(signaturePrefix)))
  for (const secret of secrets) {
    const token = signingToken(secret, nowMs)
    if (token !== undefined) next[signaturePrefix + token.id] ??= detachedSignature(kubeconfig, token)
  }
  return next
}
