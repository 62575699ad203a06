// Deletes an object as `kubectl delete --ignore-not-found --wait=false` does.

import { ApiError, type Client, type KubernetesObject } from '../../index.js'

export const deleteIfExists = (client: Client, object: KubernetesObject): Promise<void> =>
  client.delete(object, { propagationPolicy: 'Background' }).catch(error => {
    if (!(error instanceof ApiError && error.status === 404)) throw error
  })
