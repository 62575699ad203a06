// The /portForward route connects a client to a pod's ports, as they are seen from inside the pod.

import { ask, type Flow } from '../../../runtime/actor/index.js'
import { findPod } from './commands.js'
import { type KubeletAnswer, type Route, refused } from './route.js'

const openTimeoutMs = 35_000

export const portForward: Route = {
  name: 'portForward',
  methods: ['GET', 'POST'],
  *serve(surroundings, { request, rest, query }): Flow<KubeletAnswer | undefined> {
    const worker = findPod(surroundings, rest)
    if ('status' in worker) return worker
    if (request.headers.upgrade === undefined) return refused(400, 'Upgrade request required')
    if (worker.podIp === '') return refused(500, 'sandbox not found')
    const asked = (query.get('port') ?? []).flatMap(text => text.split(','))
    const ports = asked.map(Number)
    const wrong = ports.findIndex(port => !Number.isInteger(port) || port < 1 || port > 65_535)
    if (wrong >= 0) return refused(400, `unable to parse ${JSON.stringify(asked[wrong])} as a port`)
    const { podIp: address, networkNamespace } = worker
    const to = { id: request.id, address, pod: worker.pod.metadata.name ?? '', ports, networkNamespace }
    yield* ask(surroundings.http, openTimeoutMs, 'forward', to)
    return undefined
  }
}
