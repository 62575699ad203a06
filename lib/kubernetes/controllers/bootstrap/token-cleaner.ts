// The token cleaner deletes bootstrap tokens that have expired according to the cluster's clock.

import { resources } from '../../client/index.js'
import { objectKey } from '../../object/index.js'
import { type ControllerDefinition, doneIf } from '../controller.js'
import { expiresMs, isBootstrapToken, tokenNamespace, tokenType } from './bootstrap-token.js'

export const tokenCleaner: ControllerDefinition = {
  name: 'token-cleaner-controller',
  interests: [{ resource: resources.secrets, wants: isBootstrapToken }],
  needs: [],
  start(scope) {
    const secrets = scope.keep({
      resource: resources.secrets,
      namespace: tokenNamespace,
      fieldSelector: `type=${tokenType}`,
      wants: secret => expiresMs(secret) < Number.POSITIVE_INFINITY,
      *reconcile(secret) {
        const leftMs = expiresMs(secret) - scope.ctx.clusterMs
        if (leftMs > 0) {
          secrets.again(objectKey(secret.metadata), leftMs)
          return 'done'
        }
        const preconditions = { uid: secret.metadata.uid ?? '' }
        return doneIf(yield* scope.client.delete(resources.secrets, secret.metadata, { preconditions }), 'Conflict')
      }
    })
  }
}
