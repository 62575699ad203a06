// Reports which routes between machines this machine has, and the commands that create them on each machine.

import * as fs from 'node:fs'
import type { ClusterStatus } from '../../../kubernetes/health/index.js'
import {
  hostLinkName,
  lowPortsCommand,
  type NetworkStatus,
  type RoutedNode,
  routeCommands,
  routedMachines
} from '../../../kubernetes/network/index.js'
import type { ClusterInfo } from '../read-only-cluster-views.js'
import { callApi } from '../root-api-client.js'

export interface MachineRoutes {
  readonly machines: readonly {
    readonly name: string
    readonly address: string
    readonly commands: readonly string[]
  }[]
  /** The total number of machines, if `machines` is truncated. */
  readonly machineCount?: number
  /**
   * The text to print: all commands, with a comment for each machine. If one machine was requested, it has only that
   * machine's commands.
   */
  readonly lines: readonly string[]
}

/**
 * Each machine needs a route to every other, so the output grows quadratically. Further machines must be requested one
 * at a time.
 */
const machinesShownMax = 32
const newNode = { address: '' }

/** `machine` is a name or an address. Throws if no such machine has joined. */
export async function listMachineRoutes(
  cluster: ClusterInfo,
  { machine }: { readonly machine?: string | undefined } = {}
): Promise<MachineRoutes> {
  const { network, all } = await machinesOf(cluster)
  const selected = all.filter(({ name, address }) => machine === undefined || machine === name || machine === address)
  if (selected.length === 0)
    throw new Error(`no machine ${machine} has joined: \`kabuki node routes\` lists those that have`)
  const machines = selected.slice(0, machinesShownMax).map(entry => {
    const needsPorts = entry.address === network.address && entry.isKabuki && lacksLowPorts()
    return {
      name: entry.name,
      address: entry.address,
      commands: [...routeCommands(entry, all), ...(needsPorts ? [lowPortsCommand] : [])]
    }
  })
  if (machine !== undefined) return { machines, lines: [...new Set(machines.flatMap(({ commands }) => commands))] }
  const block = (where: string, commands: readonly string[]): string[] =>
    commands.length === 0 ? [] : [`# on ${where}, as root:`, ...commands]
  // An external node may run on the same machine as a kabuki process.
  const distinct = machines.filter((entry, at) => machines.findIndex(({ address }) => address === entry.address) === at)
  const hidden = selected.length - machines.length
  const lines = [
    ...distinct.flatMap(({ name, address, commands }) => block(`${name} (${address})`, commands)),
    ...(network.namespacePid === undefined
      ? []
      : ['# The link to real containers ends with kabuki: print and run these again after each start.']),
    ...(hidden > 0 ? [`# ${hidden} more machines: \`kabuki node routes NAME\``] : []),
    ...(all.some(({ isKabuki }) => !isKabuki) ? [] : block('a node that joins', routeCommands(newNode, all)))
  ]
  return { machines, ...(hidden > 0 && { machineCount: selected.length }), lines }
}

/**
 * Returns the route commands that can be run before a node joins, for this machine (`here`) and for that node
 * (`there`).
 */
export async function joiningRoutes(
  cluster: ClusterInfo
): Promise<{ readonly here: readonly string[]; readonly there: readonly string[] }> {
  const { lines: here } = await listMachineRoutes(cluster, { machine: cluster.config.advertiseAddress })
  return { here, there: routeCommands(newNode, (await machinesOf(cluster)).all) }
}

async function machinesOf(cluster: ClusterInfo) {
  const network = networkOf(cluster, await cluster.membership?.list())
  if (network === undefined)
    throw new Error('this cluster is on one machine and needs no routes: start it with --advertise-address')
  const { status, body } = await callApi<{ items: RoutedNode[] }>(cluster, 'GET', '/api/v1/nodes')
  if (status !== 200) throw new Error(`the nodes cannot be read: ${body.message}`)
  return { network, all: routedMachines(network, body.items ?? []) }
}

/** Returns undefined if the cluster has no advertised address. */
export function networkOf(cluster: ClusterInfo, members: ClusterStatus['members']): NetworkStatus | undefined {
  const address = cluster.config.advertiseAddress
  if (address === undefined) return undefined
  const { isRouted, unexposed } = cluster.runtime.facts.of('root/fabric') ?? {}
  return {
    address,
    kabukis: members?.flatMap(({ number, address }) => (address === undefined ? [] : { number, address })) ?? [
      { number: cluster.member, address }
    ],
    isRouted: isRouted === true,
    ...(cluster.config.runtime === 'runc' && {
      namespacePid: process.pid,
      isRouted: readProcFile('/proc/net/dev')?.includes(`${hostLinkName}:`) === true
    }),
    failing: typeof unexposed === 'string' && unexposed !== '' ? unexposed.split(', ') : [],
    routes: readLocalRoutes()
  }
}

/**
 * Parses rows such as `eth0 0001F40A 020012C6 0003 0 0 0 00FFFFFF …`. The destination and the mask are hexadecimal,
 * with their bytes reversed.
 */
function readLocalRoutes(): readonly string[] | undefined {
  const rows = readProcFile('/proc/net/route')?.trim().split('\n').slice(1)
  return rows?.flatMap(row => {
    const [, destination = '', , , , , , mask = '0'] = row.split('\t')
    const bits = Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length
    return bits === 0 ? [] : `${Buffer.from(destination, 'hex').reverse().join('.')}/${bits}`
  })
}

const netBindService = 1n << 10n

function lacksLowPorts(): boolean {
  const [, capabilities = '0'] = /^CapEff:\s*(\w+)/m.exec(readProcFile('/proc/self/status') ?? '') ?? []
  return (
    (BigInt(`0x${capabilities}`) & netBindService) === 0n &&
    Number(readProcFile('/proc/sys/net/ipv4/ip_unprivileged_port_start')) > 0
  )
}

function readProcFile(file: string): string | undefined {
  try {
    return fs.readFileSync(file, 'latin1')
  } catch {
    return undefined // These files exist only on Linux.
  }
}
