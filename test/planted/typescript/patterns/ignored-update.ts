// Ignored update: it creates its ConfigMap if that is missing, and never looks at its contents again.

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
