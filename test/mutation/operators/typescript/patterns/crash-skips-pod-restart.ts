// This operator writes the configuration, and then records that the pod must be replaced. If it crashes between the two
// writes, the pod keeps the old configuration, and no object shows this. The fixed version annotates the pod with the
// configuration that it started with.

import {
  assertCacheCurrent,
  containers,
  ensure,
  getCachedChild,
  isFixed,
  type Pattern,
  remove,
  setStatus
} from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['configmaps', 'pods'],
  async reconcile(database) {
    await assertCacheCurrent(database)
    const { name, generation } = database.metadata
    const { config } = database.spec
    const before = getCachedChild(database, 'configmaps', name)
    const pod = getCachedChild(database, 'pods', name)
    await ensure(database, 'configmaps', { metadata: { name }, data: { config } })
    if (!isFixed && pod && before && before.data?.config !== config)
      database = await setStatus(database, { replace: pod.metadata.uid })

    if (pod && (isFixed ? pod.metadata.annotations?.config !== config : database.status?.replace === pod.metadata.uid))
      return remove('pods', pod)
    await ensure(database, 'pods', {
      metadata: { name, labels: { database: name }, ...(isFixed && { annotations: { config } }) },
      spec: { containers, volumes: [{ name: 'config', configMap: { name } }] }
    })
    await setStatus(database, { observedGeneration: generation, replace: undefined })
  }
}
