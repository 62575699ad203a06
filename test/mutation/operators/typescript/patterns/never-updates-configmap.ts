// This operator creates its ConfigMap if it is missing, but never updates its contents.

import { assertCacheCurrent, ensure, getCachedChild, isFixed, type Pattern } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name } = database.metadata
    if (isFixed || getCachedChild(database, 'configmaps', name) === undefined)
      await ensure(database, 'configmaps', { metadata: { name }, data: { config: database.spec.config } })
  }
}
