// Lists the machines and components of a simulated cluster, from its configuration and its current state.

import { type Leadership, leaderFlagsOf, leadershipOf } from '../../kubernetes/health/index.js'
import { type ActorFacts, type ActorMetrics, machineOf } from '../../runtime/actor/index.js'
import type { World } from '../../runtime/sim/index.js'
import { type ComponentInfo, isFaultTarget, type MachineInfo, roleOf } from '../index.js'
import type { PlannedMachine, SimulatedClusterSpec } from './cluster-spec.js'

const managerRole = 'controller-manager'
const electedRoles = ['store', 'scheduler', managerRole]

const isNode = ({ children }: PlannedMachine): boolean => children.some(({ actor }) => actor === 'kubelet')

export const machinesOf = (machines: readonly PlannedMachine[], isGone: (machine: string) => boolean): MachineInfo[] =>
  machines.map(machine => {
    const { name, pool, zone, hasDisk } = machine
    return {
      name,
      isNode: isNode(machine),
      ...(pool !== undefined && { pool }),
      ...(zone !== undefined && { zone }),
      ...(hasDisk === true && { hasDisk }),
      ...(isGone(name) && { isGone: true })
    }
  })

/** With `onlyNode`, the other nodes are left out. The control plane stays, because it decides who leads. */
export function componentsOf(
  world: World,
  { machines: planned, controllersOf }: Pick<SimulatedClusterSpec, 'machines' | 'controllersOf'>,
  onlyNode?: string
): ComponentInfo[] {
  const machines = planned.filter(machine => onlyNode === undefined || machine.name === onlyNode || !isNode(machine))
  const threads = machines.flatMap(({ name }) => [...(world.findMachine(name)?.threads.values() ?? [])])
  const actors = new Map<string, ActorMetrics>()
  for (const { dispatcher } of threads)
    for (const metrics of dispatcher?.metrics() ?? []) actors.set(metrics.address, metrics)
  const factsOf = (address: string): ActorFacts => actors.get(address)?.facts ?? {}
  const stateOf = (address: string): ComponentInfo['state'] => {
    if (!world.isRunning(address)) return 'down'
    return world.threadOf(address)?.isPaused === true || actors.get(address)?.paused === true ? 'paused' : 'running'
  }
  const children = machines.flatMap(machine => machine.children).filter(isFaultTarget)
  const leadershipOfRole = (role: string): Leadership => {
    const addresses = children.filter(({ actor }) => actor === role).map(({ address }) => address)
    return leadershipOf(addresses.map(address => ({ address, state: stateOf(address), facts: factsOf(address) })))
  }
  const leaderships = new Map(electedRoles.map(role => [role, leadershipOfRole(role)]))
  return children.flatMap(child => {
    const { address, thread } = child
    const role = roleOf(child.actor)
    const { role: standing, down = '' } = factsOf(address)
    const leadership = leaderships.get(role)
    const leaderFlags = leadership && leaderFlagsOf(leadership, address)
    const state = stateOf(address)
    const component = {
      address,
      role,
      thread,
      state,
      ...leaderFlags,
      ...(typeof standing === 'string' && { standing })
    }
    if (role !== managerRole) return [component]
    const { selected = [] } = controllersOf((child.args as { readonly controllers: readonly string[] }).controllers)
    const machine = machineOf(address)
    const downAddresses = String(down).split(' ')
    const controllers = selected.map(({ name }): ComponentInfo => {
      const controllerAddress = `${machine}/${name}`
      const hasStarted =
        world.isRunning(controllerAddress) || state === 'down' || downAddresses.includes(controllerAddress)
      return {
        address: controllerAddress,
        role: name,
        thread,
        state: hasStarted ? stateOf(controllerAddress) : 'not started',
        ...leaderFlags,
        manager: address
      }
    })
    return [component, ...controllers]
  })
}
