// This operator merges the spec's labels into its ConfigMap, so a label that is removed from the spec stays on the
// ConfigMap.

import { pathOf, requestJson } from '../api.js'
import { assertCacheCurrent, ensure, isFixed, type Pattern } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name, namespace } = database.metadata
    const { labels = {}, config } = database.spec
    const configMap = await ensure(database, 'configmaps', {
      metadata: { name, labels: { ...labels, database: name } },
      data: { config }
    })
    const stale = Object.keys(configMap.metadata.labels ?? {}).filter(
      key => key !== 'database' && !Object.hasOwn(labels, key)
    )
    if (!isFixed || stale.length === 0) return
    const metadata = { labels: Object.fromEntries(stale.map(key => [key, null])) }
    await requestJson('PATCH', pathOf('configmaps', namespace, name), { metadata }, 'application/merge-patch+json')
  }
}
