// Lists the machines and components of a simulated cluster, from its configuration and its current state.

import { type Facts, machineOf } from '../../runtime/actor/index.js'
import type { World } from '../../runtime/sim/index.js'
import type { MachineInfo, PartInfo } from '../index.js'
import type { PlannedChild, PlannedMachine, SimulatedCast } from './cast.js'

const manager = 'controller-manager'
const elected = ['store', 'scheduler', manager]

export const machinesOf = (machines: readonly PlannedMachine[], isGone: (machine: string) => boolean): MachineInfo[] =>
  machines.map(({ name, zone, hasDisk, children }) => ({
    name,
    isNode: children.some(({ actor }) => actor === 'kubelet'),
    ...(zone !== undefined && { zone }),
    ...(hasDisk === true && { hasDisk }),
    ...(isGone(name) && { isGone: true })
  }))

export function partsOf(world: World, { machines, controllersOf }: SimulatedCast): PartInfo[] {
  const threads = machines.flatMap(({ name }) => [...(world.machineNamed(name)?.threads.values() ?? [])])
  const actors = new Map(threads.flatMap(thread => thread.dispatcher?.metrics() ?? []).map(one => [one.address, one]))
  const factsOf = (address: string): Facts => actors.get(address)?.facts ?? {}
  const stateOf = (address: string): PartInfo['state'] => {
    if (!world.lives(address)) return 'down'
    return world.place(address)?.held === true || actors.get(address)?.paused === true ? 'paused' : 'running'
  }
  const children = machines.flatMap(machine => machine.children)
  // A component that is paused or partitioned may still claim to be the leader. Prefer the highest term, and then a running component.
  const rankOf = ({ address }: PlannedChild): number => Number(factsOf(address).term ?? 0) * 2 + (stateOf(address) === 'running' ? 1 : 0)
  const claims = children.filter(({ address }) => factsOf(address).role === 'leader' || factsOf(address).leader === true)
  claims.sort((a, b) => rankOf(b) - rankOf(a))
  return children.flatMap(child => {
    const { address, actor: role, thread } = child
    const { role: standing, down = '' } = factsOf(address)
    const leads = claims.find(({ actor }) => actor === role) === child
    const state = stateOf(address)
    const own = {
      address,
      role,
      thread,
      state,
      ...(elected.includes(role) && { leads }),
      ...(typeof standing === 'string' && { standing })
    }
    if (role !== manager) return [own]
    const { selected = [] } = controllersOf((child.args as { readonly controllers: readonly string[] }).controllers)
    const controllers = selected.map(({ name }): PartInfo => {
      const its = `${machineOf(address)}/${name}`
      const hasStarted = world.lives(its) || state === 'down' || String(down).split(' ').includes(its)
      return { address: its, role: name, thread, state: hasStarted ? stateOf(its) : 'not started', leads, manager: address }
    })
    return [own, ...controllers]
  })
}
