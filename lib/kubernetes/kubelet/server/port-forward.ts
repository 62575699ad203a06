// The /portForward route connects a client to a pod's ports, as they are seen from inside the pod.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { findPod } from './exec-attach.js'
import { errorResponse, type KubeletResponse, type KubeletRoute } from './route-interface.js'

const openTimeoutMs = 35_000

export const portForward: KubeletRoute = {
  name: 'portForward',
  methods: ['GET', 'POST'],
  *serve(deps, { request, rest, query }): Flow<KubeletResponse | undefined> {
    const worker = findPod(deps, rest)
    if ('status' in worker) return worker
    if (request.headers.upgrade === undefined) return errorResponse(400, 'Upgrade request required')
    if (worker.podIp === '') return errorResponse(500, 'sandbox not found')
    const portTexts = (query.get('port') ?? []).flatMap(text => text.split(','))
    const ports = portTexts.map(Number)
    const invalidIndex = ports.findIndex(port => !Number.isInteger(port) || port < 1 || port > 65_535)
    if (invalidIndex >= 0)
      return errorResponse(400, `unable to parse ${JSON.stringify(portTexts[invalidIndex])} as a port`)
    const { podIp: address, networkNamespace } = worker
    const target = { id: request.id, address, pod: worker.pod.metadata.name ?? '', ports, networkNamespace }
    yield* ask(deps.http, openTimeoutMs, 'forward', target)
    return undefined
  }
}
