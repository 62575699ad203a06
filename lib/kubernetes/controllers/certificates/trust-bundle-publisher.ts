// The trust bundle publisher maintains exactly one ClusterTrustBundle for the signer
// `kubernetes.io/kube-apiserver-serving`. The bundle holds the CA certificates that clients use to verify the API
// server. Its name contains a hash of its content.

import { formatPem, readPem, sha256 } from '../../../runtime/std/index.js'
import { resources } from '../../client/index.js'
import { parseCertificate } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { type ControllerDefinition, doneOrRetry } from '../controller-framework.js'

const signerName = 'kubernetes.io/kube-apiserver-serving'
const digestBytes = 12

export const trustBundlePublisher: ControllerDefinition = {
  name: 'kube-apiserver-serving-clustertrustbundle-publisher-controller',
  serviceAccount: 'kube-apiserver-serving-clustertrustbundle-publisher',
  gate: 'ClusterTrustBundle',
  start(scope) {
    const { client, options } = scope
    // With `--tls-cert-file`, clients also trust the server's own certificate. It is filtered out because a bundle may
    // only contain CA certificates.
    const authorities = readPem(options.rootCaPem).filter(block => parseCertificate(block)?.isAuthority)
    if (authorities.length === 0) return
    const trustBundle = [...new Set(authorities.map(formatPem))].join('')
    const name = `${signerName.replace('/', ':')}:${sha256(trustBundle).subarray(0, digestBytes).toHex()}`
    const [resource, spec] = [resources.clusterTrustBundles, { signerName, trustBundle }]
    const bundles = scope.informer({ resource })
    const queue = scope.loop({
      *reconcile() {
        const current = bundles.store.get(name)
        if (current === undefined) return doneOrRetry(yield* client.create(resource, { metadata: { name }, spec }))
        if (current.spec.trustBundle !== trustBundle)
          return doneOrRetry(yield* client.update(resource, { ...current, spec }))
        const stale = bundles.store
          .values()
          .find(bundle => bundle.spec.signerName === signerName && bundle !== current && !isBeingDeleted(bundle))
        if (stale === undefined) return 'done'
        const reason = `the current bundle of ${signerName} was ${name}`
        return doneOrRetry(yield* scope.because({ reason }, client.delete(resource, stale.metadata)))
      }
    })
    const enqueue = (): void => queue.add(name)
    bundles.addHandler({ add: enqueue, update: enqueue, delete: enqueue, listed: enqueue })
  }
}
