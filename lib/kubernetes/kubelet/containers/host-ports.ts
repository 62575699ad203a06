// HostPorts: annotations of a pod that say where programs of the host reach its ports, if that is not the port itself:
// `kabuki.dev/port-8080: 127.9.2.5:58080`. lib/io/sockets/host-port.ts says why.

import type { Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { resources } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import type { PodHost } from '../pod-host.js'
import type { ContainerReport } from '../runtime.js'

/** Best effort, as an event is: whoever misses it finds the same there. */
export function* annotateHostPorts({ client }: PodHost, { metadata }: Pod, { moved = [] }: ContainerReport): Flow<void> {
  if (moved.length === 0) return
  const { namespace, name, uid } = metadata
  const pairs = moved.map(({ transport, port, at }) => {
    const suffix = transport === 'TCP' ? '' : `-${transport.toLowerCase()}`
    return [`kabuki.dev/port-${port}${suffix}`, joinHostPort(at.address, at.port)]
  })
  const patch = { metadata: { uid, annotations: Object.fromEntries(pairs) } }
  yield* client.patch(resources.pods, { namespace, name }, patch, { subresource: 'status' })
}
