// The new version of this operator renames its ConfigMap, and leaves behind the one that the old version created. The
// fixed version deletes it. The `--old` flag selects the old version.

import {
  assertCacheCurrent,
  ensure,
  getCachedChild,
  isFixed,
  type Pattern,
  remove,
  setStatus
} from '../operator-framework.js'

const isOld = process.argv.includes('--old')

export const pattern: Pattern = {
  owns: ['configmaps'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name, generation } = database.metadata
    await ensure(database, 'configmaps', {
      metadata: { name: isOld ? name : `${name}-config` },
      data: { config: database.spec.config }
    })
    const former = isFixed && !isOld ? getCachedChild(database, 'configmaps', name) : undefined
    if (former !== undefined) await remove('configmaps', former)
    await setStatus(database, { observedGeneration: generation })
  }
}
