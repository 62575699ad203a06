// Implements the resources port for the simulator, which passes in the generated files as a map.

import { type Actor, type Rejection, reject } from '../../runtime/actor/index.js'
import type { ResourcesProtocol } from './protocol.js'

export function createSimulatedResourcesPort(
  files: ReadonlyMap<string, Uint8Array>
): Actor<ResourcesProtocol, void, null> {
  const read = (name: string): Uint8Array | Rejection => files.get(name) ?? reject('not found', `no resource ${name}`)
  return { name: 'resources', init: () => null, on: { read: (_ctx, _state, { name }) => read(name) } }
}
