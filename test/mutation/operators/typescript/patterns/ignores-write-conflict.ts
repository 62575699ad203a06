// This operator ignores a conflict, assuming that the other write will trigger another reconcile. But it does not watch
// ConfigMaps, and the reconcile that its status update triggers finds the generation already handled.

import { ApiError, ignoreNotFound, pathOf, requestJson } from '../api.js'
import {
  assertCacheCurrent,
  create,
  isFixed,
  ownerReferencesTo,
  type Pattern,
  repair,
  setStatus
} from '../operator-framework.js'

export const pattern: Pattern = {
  owns: [],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name, namespace, generation } = database.metadata
    if (database.status?.observedGeneration === generation) return
    const desired = {
      metadata: { name, ownerReferences: ownerReferencesTo(database) },
      data: { config: database.spec.config }
    }
    const configMap = await requestJson('GET', pathOf('configmaps', namespace, name)).catch(ignoreNotFound)
    if (configMap === undefined) await create(database, 'configmaps', desired)
    else
      await repair('configmaps', configMap, desired).catch(error => {
        if (isFixed || !(error instanceof ApiError && error.code === 409)) throw error
      })
    await setStatus(database, { observedGeneration: generation })
  }
}
