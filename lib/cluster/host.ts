// Host: the runtime with a cluster's ports, and with the network that they share.

import { AddressTable, addressTableBytes, Network, setFirewall } from '../io/network/index.js'
import type { Firewall } from '../io/sockets/index.js'
import {
  type PortLoader,
  type PortServices,
  type PortTable,
  type Roster,
  Runtime,
  type RuntimeOptions,
  runWorker
} from '../runtime/threads/index.js'
import { ports } from './ports.js'

export class ClusterRuntime extends Runtime {
  readonly addresses = new AddressTable(this.portMemory)

  static start(options: RuntimeOptions): Promise<ClusterRuntime> {
    const workerUrl = new URL('./worker-main.js', import.meta.url)
    return new ClusterRuntime(options, { portsOf, memoryBytes: addressTableBytes, workerUrl }).open()
  }

  fence(firewall: Firewall): Promise<void> {
    return setFirewall(this, firewall)
  }
}

export interface RosterModule extends Roster {
  /** Ports of its own, by kind: besides a cluster's, or instead of them. */
  readonly ports?: Readonly<Record<string, PortLoader<ReleasedServices>>>
}

const portsOf = ({ ports: own = {} }: RosterModule): PortTable => ({
  ...ports,
  ...Object.fromEntries(Object.entries(own).map(([kind, load]) => [kind, asReleased(load)]))
})

/** To be called once, by the module the worker thread was started with. */
export const runClusterWorker = (roster: RosterModule | Promise<RosterModule>): void => runWorker(roster, portsOf)

/** A roster's own ports were released with the network among their services. */
type ReleasedServices = PortServices & {
  readonly addresses: AddressTable
  readonly fences: Firewall
  readonly directory: { fence(firewall: Firewall): Promise<void> }
}

function asReleased(load: PortLoader<ReleasedServices>): PortLoader {
  const loader = async () => {
    const make = await load()
    return (services: PortServices) => make(releasedServices(services))
  }
  return Object.assign(loader, load) // With `isImmediate`.
}

function releasedServices(services: PortServices): ReleasedServices {
  const { dataDir, published, portMemory, clock, directory } = services
  const network = new Network(services)
  return {
    ...{ dataDir, published, portMemory, clock, addresses: network.addresses },
    journal: owner => services.journal(owner),
    clusterMsOf: machine => services.clusterMsOf(machine),
    onFaults: changed => services.onFaults(changed),
    onPause: changed => services.onPause(changed),
    log: (address, event, fields) => services.log(address, event, fields),
    directory: {
      publish: (name, value) => directory.publish(name, value),
      recollect: progress => directory.recollect(progress),
      fence: firewall => setFirewall(directory, firewall)
    },
    get faults() {
      return services.faults
    },
    get fences() {
      return network.firewall
    }
  }
}
