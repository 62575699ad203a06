// This operator deletes the StatefulSet before it expands the claims. After a crash in between, nothing shows that they
// are too small. The fixed version expands them first.

import { assertCacheCurrent, ensure, getCachedChild, isFixed, type Pattern, remove } from '../operator-framework.js'
import { expandClaims, type SetSpec, statefulSetOf, storageOf } from '../stateful-set.js'

export const pattern: Pattern = {
  owns: ['statefulsets'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const set = getCachedChild<SetSpec>(database, 'statefulsets', database.metadata.name)
    if (set === undefined || storageOf(set) === database.spec.storage)
      return void (await ensure(database, 'statefulsets', statefulSetOf(database)))
    if (isFixed) await expandClaims(database)
    await remove('statefulsets', set)
    if (!isFixed) await expandClaims(database)
  }
}
