// This operator creates its ConfigMap if it is missing, but never updates its contents.

import { cached, confirm, ensure, isMended, type Pattern } from '../operator.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    await confirm(database)
    const { name } = database.metadata
    if (isMended || cached(database, 'configmaps', name) === undefined)
      await ensure(database, 'configmaps', { metadata: { name }, data: { config: database.spec.config } })
  }
}
