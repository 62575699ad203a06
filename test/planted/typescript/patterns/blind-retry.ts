// This operator assumes that a failed create stored nothing, and retries it. The name is generated, so a lost response
// results in two pods. The fixed version lists the pods again before it retries.

import { containers, create, isMended, listChildren, type Pattern, repair, setStatus } from '../operator.js'

export const pattern: Pattern = {
  owns: ['pods'],
  async reconcile(database) {
    const { name } = database.metadata
    const wanted = { metadata: { generateName: `${name}-`, labels: { database: name } }, spec: { containers } }
    const createPod = () => create(database, 'pods', wanted)
    const [found] = await listChildren(database, 'pods')
    const pod = found ?? (await (isMended ? createPod() : createPod().catch(createPod)))
    await repair('pods', pod, wanted)
    await setStatus(database, { pod: pod.metadata.name, phase: pod.status?.phase })
  }
}
