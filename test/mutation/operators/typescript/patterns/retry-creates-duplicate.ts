// This operator assumes that a failed create stored nothing, and retries it. The name is generated, so a lost response
// results in two pods. The fixed version lists the pods again before it retries.

import { containers, create, isFixed, listChildren, type Pattern, repair, setStatus } from '../operator-framework.js'

export const pattern: Pattern = {
  owns: ['pods'],
  async reconcile(database) {
    const { name } = database.metadata
    const desired = { metadata: { generateName: `${name}-`, labels: { database: name } }, spec: { containers } }
    const createPod = () => create(database, 'pods', desired)
    const [existing] = await listChildren(database, 'pods')
    const pod = existing ?? (await (isFixed ? createPod() : createPod().catch(createPod)))
    await repair('pods', pod, desired)
    await setStatus(database, { pod: pod.metadata.name, phase: pod.status?.phase })
  }
}
