// This operator ignores a conflict, assuming that the other write will trigger another reconcile. But it does not watch
// ConfigMaps, and the reconcile that its status update triggers finds the generation already handled.

import { ApiError, ask, pathOf, unlessMissing } from '../api.js'
import { confirm, create, isMended, ownedBy, type Pattern, repair, setStatus } from '../operator.js'

export const pattern: Pattern = {
  owns: [],
  async reconcile(database) {
    await confirm(database)
    const { name, namespace, generation } = database.metadata
    if (database.status?.observedGeneration === generation) return
    const wanted = { metadata: { name, ownerReferences: ownedBy(database) }, data: { config: database.spec.config } }
    const map = await ask('GET', pathOf('configmaps', namespace, name)).catch(unlessMissing)
    if (map === undefined) await create(database, 'configmaps', wanted)
    else
      await repair('configmaps', map, wanted).catch(error => {
        if (isMended || !(error instanceof ApiError && error.code === 409)) throw error
      })
    await setStatus(database, { observedGeneration: generation })
  }
}
