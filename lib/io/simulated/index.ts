// simulated: the tables of simulated ports that a world is handed, by kind.

import type { PortMaker } from '../../runtime/sim/index.js'
import { secretsPortOf } from '../crypto/index.js'
import { diskPort } from '../disk/index.js'
import { httpPortOf } from '../http/index.js'
import { resourcesPortOf } from '../resources/index.js'
import { SimulatedSockets } from '../sockets/index.js'

/** What a member of the store uses. */
export const storePorts: Readonly<Record<string, PortMaker>> = {
  disk: (owner, _post, { machine }) => diskPort(machine.disk, owner),
  secrets: secretsPortOf
}

/** What a whole cluster uses. Each call makes a network of its own. */
export const clusterPorts = (resources: ReadonlyMap<string, Uint8Array>): Readonly<Record<string, PortMaker>> => ({
  ...storePorts,
  http: httpPortOf,
  resources: () => resourcesPortOf(resources),
  sockets: new SimulatedSockets().port
})
