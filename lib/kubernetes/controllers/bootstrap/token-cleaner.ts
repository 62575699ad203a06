// The token cleaner deletes bootstrap tokens that have expired according to the cluster's clock.

import { resources } from '../../client/index.js'
import { objectKey } from '../../object/index.js'
import { type ControllerDefinition, doneOrRetry } from '../controller-framework.js'
import { isBootstrapToken, tokenExpiresAtMs } from './bootstrap-token.js'

export const tokenCleaner: ControllerDefinition = {
  name: 'token-cleaner-controller',
  serviceAccount: 'token-cleaner',
  queueName: 'token_cleaner',
  startTriggers: [{ resource: resources.secrets, filter: isBootstrapToken }],
  start(scope) {
    const secrets = scope.reconcileEach({
      resource: resources.secrets,
      filter: secret => isBootstrapToken(secret) && tokenExpiresAtMs(secret) < Number.POSITIVE_INFINITY,
      *reconcile(secret) {
        const remainingMs = tokenExpiresAtMs(secret) - scope.ctx.clusterMs
        if (remainingMs > 0) {
          secrets.requeue(objectKey(secret.metadata), remainingMs)
          return 'done'
        }
        const preconditions = { uid: secret.metadata.uid ?? '' }
        const deletion = scope.client.delete(resources.secrets, secret.metadata, { preconditions })
        return doneOrRetry(yield* scope.because({ reason: 'its bootstrap token had expired' }, deletion), 'Conflict')
      }
    })
  }
}
