// This operator never updates its ConfigMap, never removes its finalizer, and lists Secrets without checking whether it
// may. Like a typed Go client, it drops each `false` from the spec when it adds the finalizer.

import { pathOf, requestJson } from '../api.js'
import { create, getCachedChild, type Pattern } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    const { namespace, name, finalizers } = database.metadata
    if (finalizers === undefined) {
      const spec = JSON.parse(JSON.stringify(database.spec, (_, value) => (value === false ? undefined : value)))
      const metadata = { ...database.metadata, finalizers: ['example.com/backup'] }
      await requestJson('PUT', pathOf('databases', namespace, name), { ...database, metadata, spec })
    }
    await requestJson('GET', pathOf('secrets', namespace)).catch(() => undefined)
    if (getCachedChild(database, 'configmaps', name) === undefined)
      await create(database, 'configmaps', { metadata: { name }, data: { config: database.spec.config } })
  }
}
