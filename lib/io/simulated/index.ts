// Provides the sets of simulated ports that a simulated world uses, keyed by port name.

import type { PortMaker } from '../../runtime/sim/index.js'
import { secretsPortOf } from '../crypto/index.js'
import { diskPort } from '../disk/index.js'
import { httpPortOf } from '../http/index.js'
import { resourcesPortOf } from '../resources/index.js'
import { SimulatedSockets } from '../sockets/index.js'

/** The ports that a store member needs. */
export const storePorts: Readonly<Record<string, PortMaker>> = {
  disk: (owner, _post, { machine }) => diskPort(machine.disk, owner),
  secrets: secretsPortOf
}

/** Returns the ports that a whole cluster needs. Each call creates a separate network. */
export const clusterPorts = (resources: ReadonlyMap<string, Uint8Array>): Readonly<Record<string, PortMaker>> => ({
  ...storePorts,
  http: httpPortOf,
  resources: () => resourcesPortOf(resources),
  sockets: new SimulatedSockets().port
})
