// Finds the link faults between a client and its destination. Each of them is a pod, a machine or the outside.
//
// The address of a Service or an Ingress is not an end of any link. Its proxy applies the faults between the client and
// the endpoint.

import {
  addConditions,
  conditionBetween,
  dropsAllTraffic,
  type LinkEnd,
  outside,
  worstCondition
} from '../../runtime/actor/index.js'
import { joinHostPort, parseIp } from '../../runtime/std/index.js'
import { linkConditionsOf, noFaults, type PortServices } from '../../runtime/threads/index.js'
import { type Destination, isGateway, noPodTraffic, type PodTraffic } from '../sockets/index.js'
import type { AddressTable } from './address-table.js'
import { findExternalMachine } from './external-machines-with-link-faults.js'
import { isInClaimableRange, isLocalhost } from './host-addresses.js'
import type { RouteConditions } from './link-faults.js'

/** The name under which the `PodTraffic` is published. */
export const trafficName = 'pod traffic'
/** An `AddressAssignment` that is published under this name goes only to the main thread. */
export const assignmentName = 'address assignment'
/** A `FaultBypass` that is published under this name goes only to the main thread. */
export const bypassName = 'link bypass'
/** The names of the nodes that are down or paused as a whole are published under this name. */
export const stoppedNodesName = 'stopped nodes'
const serversName = 'servers'

/** Publishes the machine of each server whose address does not identify one, keyed by `address:port`. */
export const publishServerMachines = (
  directory: PortServices['directory'],
  machines: Readonly<Record<string, string>>
): Promise<void> => directory.publish(serversName, machines)

export class Routes {
  readonly #services: PortServices
  readonly #addresses: AddressTable

  constructor(services: PortServices, addresses: AddressTable) {
    this.#services = services
    this.#addresses = addresses
  }

  get #traffic(): PodTraffic {
    return (this.#services.published.get(trafficName) as PodTraffic | undefined) ?? noPodTraffic
  }

  get hasFaults(): boolean {
    return this.#services.faults !== noFaults || this.#traffic.rules.length > 0
  }

  get hasCuts(): boolean {
    return this.#services.faults.cut.length > 0 || this.#traffic.rules.some(({ condition }) => condition.cut === true)
  }

  /** The machines that clients outside the cluster cannot reach. */
  get isolated(): string[] {
    return this.#traffic.rules.flatMap(({ ways, targets, condition }) =>
      dropsAllTraffic(condition) ? targets.filter(name => ways[`${name}>${outside}`]) : []
    )
  }

  get stopped(): readonly string[] {
    return (this.#services.published.get(stoppedNodesName) as readonly string[] | undefined) ?? []
  }

  /**
   * Returns undefined if no fault applies. `machine` is the client's machine, for when its address does not identify
   * one.
   */
  to(to: Destination, from: string | undefined, machine?: string): RouteConditions | undefined {
    if (!this.hasFaults) return undefined
    const direct = this.#hop(to, from, machine)
    if (to.via === undefined) return direct
    const { client, listener } = to.via
    // A client inside the cluster has applied the faults of its own link to the listener.
    const entry = this.#endAt(client) === undefined && this.#hop(listener, undefined, machine)
    // Only a node's address is a hop of its own. The other routes overlap, so their faults count once.
    const joinHops = isGateway(listener.address) && this.#endAt(to.address) !== undefined ? addRoutes : worstRoute
    return [
      this.#hop(to, client, machine),
      joinHops(entry || undefined, this.#hop(to, listener.address, undefined))
    ].reduce(worstRoute, direct)
  }

  /** Returns the route from a server on `machine` to a client, if the client is on a real node. */
  toExternal(machine: string, address: string, commonName: string | undefined): RouteConditions | undefined {
    const external = this.hasFaults ? findExternalMachine(this.#services, address, commonName) : undefined
    return external === undefined ? undefined : this.#between([machine], [external])
  }

  /** Returns the route from a server on `machine` to a client outside the cluster. */
  toOutside(machine: string): RouteConditions | undefined {
    return this.hasFaults ? this.#between([machine], [outside]) : undefined
  }

  /** Only nodes and pods have a link to the outside, so that no fault separates the host from the API. */
  #hop(to: Destination, from: string | undefined, machine: string | undefined): RouteConditions | undefined {
    const addresses = this.#addresses
    if (from !== undefined && addresses.twinOf(from) === addresses.twinOf(to.address)) return undefined
    const { dnsAddress, dnsClients } = this.#traffic
    if (
      from !== undefined &&
      dnsClients?.includes(addresses.twinOf(from)) &&
      addresses.twinOf(to.address) === dnsAddress
    )
      return undefined
    const [sender, receiver] = [this.#endAt(from), this.#endAt(to.address)]
    const source: LinkEnd | undefined = sender ?? (machine === undefined ? undefined : [machine])
    if (source === undefined) return undefined
    if (receiver !== undefined) return this.#between(source, receiver)
    if (source[0] === outside) return undefined
    const servers = this.#services.published.get(serversName) as Readonly<Record<string, string>> | undefined
    const target =
      servers?.[joinHostPort(addresses.twinOf(to.address), to.port)] ??
      (sender !== undefined && this.#isOutside(to) ? outside : findExternalMachine(this.#services, to.address))
    return target === undefined ? undefined : this.#between(source, [target])
  }

  #endAt(address: string | undefined): LinkEnd | undefined {
    const machine = address && this.#addresses.machineOf(address)
    return address && machine ? [machine, ...(this.#traffic.pods[this.#addresses.twinOf(address)] ?? [])] : undefined
  }

  #isOutside({ address, port, allowsHost, isOwn }: Destination): boolean {
    const addresses = this.#addresses
    if (addresses.twinOf(address) === this.#traffic.dnsAddress) return true
    const ip = parseIp(address)
    if (ip === undefined) return address.toLowerCase() !== 'localhost'
    if (isOwn === true || (isLocalhost(ip) && allowsHost !== true)) return false
    const listener = addresses.placeOf('TCP', address, port) ?? addresses.placeOf('UDP', address, port)
    return listener === undefined && !isInClaimableRange(address) && !addresses.isPlaced(address)
  }

  #between(source: LinkEnd, target: LinkEnd): RouteConditions | undefined {
    const links = linkConditionsOf(this.#services.faults)
    const conditionOf = (from: LinkEnd, to: LinkEnd) =>
      conditionBetween(links.get(`${from[0]}>${to[0]}`), this.#traffic.rules, from, to)
    const [out, back] = [conditionOf(source, target), conditionOf(target, source)]
    return out === undefined && back === undefined ? undefined : { out: out ?? {}, back: back ?? {} }
  }
}

const combineRoutes =
  (combine: typeof worstCondition) =>
  (first: RouteConditions | undefined, second: RouteConditions | undefined): RouteConditions | undefined =>
    first && second
      ? { out: combine(first.out, second.out), back: combine(first.back, second.back) }
      : (first ?? second)

const worstRoute = combineRoutes(worstCondition)
const addRoutes = combineRoutes(addConditions)
