// Annotates a pod with the address at which programs on the host reach each of its remapped ports, for example
// `kabuki.dev/port-8080: 127.9.2.5:58080`. lib/io/sockets/host-port-mapping.ts explains why ports are remapped.

import type { Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { resources } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import type { ContainerReport } from '../container-runtime-interface.js'
import type { PodHost } from '../pod-worker-dependencies.js'

/** The patch is best effort. The pod's events carry the same information. */
export function* annotateHostPorts(
  { client }: PodHost,
  { metadata }: Pod,
  { moved = [] }: ContainerReport
): Flow<void> {
  if (moved.length === 0) return
  const { namespace, name, uid } = metadata
  const pairs = moved.map(({ transport, port, at }) => {
    const suffix = transport === 'TCP' ? '' : `-${transport.toLowerCase()}`
    return [`kabuki.dev/port-${port}${suffix}`, joinHostPort(at.address, at.port)]
  })
  const patch = { metadata: { uid, annotations: Object.fromEntries(pairs) } }
  yield* client.patch(resources.pods, { namespace, name }, patch, { subresource: 'status' })
}
