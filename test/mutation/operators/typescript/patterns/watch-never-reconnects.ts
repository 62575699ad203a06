// This operator resumes a watch that ends and relists after a 410, but gives up if the connection breaks. It keeps
// running without receiving any more events.

import { ApiError } from '../api.js'
import { ensure, isFixed, type Pattern, setStatus } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  shouldRelist: error => isFixed || error instanceof ApiError,
  async reconcile(database) {
    const { name, generation } = database.metadata
    await ensure(database, 'configmaps', { metadata: { name }, data: { config: database.spec.config } })
    await setStatus(database, { observedGeneration: generation })
  }
}
