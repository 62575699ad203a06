// The bootstrap signer signs the `cluster-info` ConfigMap in kube-public with every bootstrap token that is enabled for
// signing. A joining machine discovers the cluster through this ConfigMap, and uses its token to verify that the
// content is authentic.

import type { Flow } from '../../../runtime/actor/index.js'
import { resources } from '../../client/index.js'
import type { ConfigMap, Secret } from '../../kinds/index.js'
import { objectKey, sameMap } from '../../object/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { detachedSignature, isBootstrapToken, parseSigningToken, tokenExpiresAtMs } from './bootstrap-token.js'

const clusterInfoKey = 'kube-public/cluster-info'
const signaturePrefix = 'jws-kubeconfig-'

export const bootstrapSigner: ControllerDefinition = {
  name: 'bootstrap-signer-controller',
  serviceAccount: 'bootstrap-signer',
  queueName: 'bootstrap_signer_queue',
  startTriggers: [{ resource: resources.secrets, filter: isBootstrapToken }],
  startsOnFailover: true,
  start: scope => new BootstrapSigner(scope)
}

class BootstrapSigner {
  readonly #scope: ControllerScope
  readonly #secrets

  constructor(scope: ControllerScope) {
    this.#scope = scope
    const configMaps = scope.reconcileEach({
      resource: resources.configMaps,
      filter: ({ metadata }) => objectKey(metadata) === clusterInfoKey,
      reconcile: configMap => this.#sign(configMap)
    })
    this.#secrets = scope.informer({ resource: resources.secrets })
    const enqueue = (secret: Secret): void => {
      if (!isBootstrapToken(secret)) return
      configMaps.requeue(clusterInfoKey)
      const remainingMs = tokenExpiresAtMs(secret) - scope.ctx.clusterMs
      if (remainingMs > 0 && remainingMs < Number.POSITIVE_INFINITY) configMaps.requeue(clusterInfoKey, remainingMs)
    }
    this.#secrets.addHandler({ add: enqueue, update: (_, secret) => enqueue(secret), delete: enqueue })
  }

  *#sign(configMap: ConfigMap): Flow<ReconcileResult> {
    const tokens = this.#secrets.store.values().filter(isBootstrapToken)
    const data = withSignatures(configMap.data ?? {}, tokens, this.#scope.ctx.clusterMs)
    return sameMap(data, configMap.data)
      ? 'done'
      : doneOrRetry(yield* this.#scope.client.update(resources.configMaps, { ...configMap, data }), 'Conflict')
  }
}

type ConfigMapData = Readonly<Record<string, string>>

/**
 * Returns the data with one signature for each valid token, and without any other signatures. Data without a kubeconfig
 * is returned unchanged.
 */
export function withSignatures(data: ConfigMapData, secrets: Iterable<Secret>, nowMs: number): ConfigMapData {
  const { kubeconfig } = data
  if (kubeconfig === undefined) return data
  const next = Object.fromEntries(Object.entries(data).filter(([name]) => !name.startsWith(signaturePrefix)))
  for (const secret of secrets) {
    const token = parseSigningToken(secret, nowMs)
    if (token !== undefined) next[signaturePrefix + token.id] ??= detachedSignature(kubeconfig, token)
  }
  return next
}
