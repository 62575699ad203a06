// This operator writes the configuration, and then records that the pod must be replaced. If it crashes between the two
// writes, the pod keeps the old configuration, and no object shows this. The fixed version annotates the pod with the
// configuration that it started with.

import { cached, confirm, containers, ensure, isMended, type Pattern, remove, setStatus } from '../operator.js'

export const pattern: Pattern = {
  owns: ['configmaps', 'pods'],
  async reconcile(database) {
    await confirm(database)
    const { name, generation } = database.metadata
    const { config } = database.spec
    const before = cached(database, 'configmaps', name)
    const pod = cached(database, 'pods', name)
    await ensure(database, 'configmaps', { metadata: { name }, data: { config } })
    if (!isMended && pod && before && before.data?.config !== config) database = await setStatus(database, { replace: pod.metadata.uid })

    if (pod && (isMended ? pod.metadata.annotations?.config !== config : database.status?.replace === pod.metadata.uid))
      return remove('pods', pod)
    await ensure(database, 'pods', {
      metadata: { name, labels: { database: name }, ...(isMended && { annotations: { config } }) },
      spec: { containers, volumes: [{ name: 'config', configMap: { name } }] }
    })
    await setStatus(database, { observedGeneration: generation, replace: undefined })
  }
}
