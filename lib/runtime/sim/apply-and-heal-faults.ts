// A `WorldChange` is a value that describes one change to the threads, network, clocks or disks of a simulated world.
// `healWorld` ends all ongoing faults, but clock jumps and damage to data are permanent.
//
// This is the simulator's low-level mechanism. The nemesis generates random changes, and the faults that users request
// (lib/faults) are implemented with them. The discriminant is named `fault` because it is part of the released JSON
// output of `kabuki sim`.

import { machineOf } from '../actor/index.js'
import { unreachable } from '../std/index.js'
import type { FileLossKind } from './disk.js'
import type { MachineLink } from './link.js'
import { rootMachine, type World } from './world.js'

/** One direction between two machines. `*` matches every machine except `root`. */
interface LinkDirection {
  readonly from: string
  readonly to: string
}

export type WorldChange =
  | { readonly fault: 'crashActor' | 'restartActor' | 'pauseActor' | 'resumeActor'; readonly actor: string }
  | { readonly fault: 'crashThread' | 'restartThread' | 'pauseThread' | 'resumeThread'; readonly thread: string }
  | { readonly fault: 'restartMachine' | 'pauseMachine' | 'resumeMachine'; readonly machine: string }
  /** `power` means a power loss. The other machines are then not notified, and some or all unsynced data is lost. */
  | { readonly fault: 'crashMachine'; readonly machine: string; readonly power: boolean }
  | ({ readonly fault: 'cut' | 'heal' } & LinkDirection)
  /** Multiplies the network delay. A factor of 1 ends the fault. */
  | ({ readonly fault: 'slow'; readonly factor: number } & LinkDirection)
  /** Affects a fraction of the envelopes, from 0 to 1. A share of 0 ends the fault. */
  | ({ readonly fault: 'lose' | 'duplicate' | 'reorder'; readonly share: number } & LinkDirection)
  /** Sets the speed of the machine's monotonic clock. A rate of 1 ends the fault. */
  | { readonly fault: 'drift'; readonly machine: string; readonly rate: number }
  /** Makes the machine's monotonic clock jump forward. */
  | { readonly fault: 'jump'; readonly machine: string; readonly byMs: number }
  /** Sets the machine's offset from the cluster clock. An offset of 0 ends the fault. */
  | { readonly fault: 'skew'; readonly machine: string; readonly byMs: number }
  | { readonly fault: 'slowDisk'; readonly machine: string; readonly factor: number }
  | { readonly fault: 'fullDisk'; readonly machine: string; readonly full: boolean }
  /** Makes a fraction of the disk's syncs fail. */
  | { readonly fault: 'failDisk'; readonly machine: string; readonly share: number }
  /** Makes the next power loss tear the write that is in progress. */
  | { readonly fault: 'tearDisk'; readonly machine: string }
  /**
   * Flips one bit of synced data, in the actor's volume if one is given, and otherwise in a random volume of the
   * machine.
   */
  | { readonly fault: 'corruptDisk'; readonly machine: string; readonly actor?: string }
  /**
   * Deletes or truncates files on a machine that is down, in the actor's volume if one is given, and otherwise in a
   * random volume.
   */
  | { readonly fault: 'loseFiles'; readonly machine: string; readonly loss: FileLossKind; readonly actor?: string }

/** Applies a change and reports it to the trace and the observer. */
export function injectChange(world: World, fault: WorldChange): void {
  world.trace.log(world.timeline.nowUs, 'nemesis', fault.fault, { ...fault })
  world.observerFeed?.reportChange(fault)
  changeWorld(world, fault)
}

/**
 * Applies a change immediately. Throws if it targets the whole `root` machine or its links, which are exempt from
 * faults. One of its threads or actors, such as a DNS server, can still be named.
 */
export function changeWorld(world: World, change: WorldChange): void {
  apply(world, change)
  world.observerFeed?.reportFaultState()
}

function apply(world: World, fault: WorldChange): void {
  if ('machine' in fault) assertNotRoot(fault.machine)
  switch (fault.fault) {
    case 'crashActor':
      return world.killActor(fault.actor)
    case 'restartActor':
      return world.restart(root => root.address === fault.actor)
    case 'pauseActor':
      return void world.threadOf(fault.actor)?.dispatcher?.setPaused(fault.actor, true)
    case 'resumeActor':
      return resumeActor(world, fault.actor)
    case 'crashThread':
      return world.killThread(fault.thread)
    case 'restartThread':
      return world.restart(root => root.thread === fault.thread)
    case 'pauseThread':
    case 'resumeThread':
      return setThreadsPaused(world, fault.fault === 'pauseThread', machineOf(fault.thread), fault.thread)
    case 'crashMachine':
      return world.killMachine(fault.machine, fault.power)
    case 'restartMachine':
      return world.restartMachine(fault.machine)
    case 'pauseMachine':
    case 'resumeMachine':
      return setThreadsPaused(world, fault.fault === 'pauseMachine', fault.machine)
    case 'cut':
    case 'heal':
    case 'slow':
    case 'lose':
    case 'duplicate':
    case 'reorder':
      for (const machineLink of machineLinksOf(world, fault)) applyNetworkChange(world, machineLink, fault)
      return
    case 'drift':
    case 'jump':
    case 'skew':
      return applyClockChange(world, fault)
    default:
      return applyDiskChange(world, fault)
  }
}

/**
 * Ends all faults. It restarts machines and top-level actors, resumes everything that is paused, and restores the
 * network, clocks and disks. The machines in `unhealedMachines` and their links are left as they are.
 */
export function healWorld(world: World, unhealedMachines: readonly string[] = []): void {
  world.trace.log(world.timeline.nowUs, 'nemesis', 'healed', { behind: unhealedMachines.join(' ') })
  world.observerFeed?.changes.heal(unhealedMachines)
  const unhealed = new Set(unhealedMachines)
  for (const machineLink of world.network.machineLinks()) {
    if (unhealed.has(machineLink.from) || unhealed.has(machineLink.to)) continue
    world.network.heal(machineLink)
    machineLink.clearFaults()
  }
  for (const machine of world.machines.values()) {
    if (unhealed.has(machine.name)) continue
    machine.real.setRate(1, world.timeline.nowUs)
    machine.wall.setSkew(0)
    machine.disk.heal()
    world.restartMachine(machine.name)
    setThreadsPaused(world, false, machine.name)
    for (const thread of machine.threads.values())
      for (const address of [...(thread.dispatcher?.addresses() ?? [])]) resumeActor(world, address)
  }
  world.clocksChanged()
  world.restart(({ address }) => !unhealed.has(machineOf(address)))
  world.observerFeed?.reportFaultState()
}

type NetworkChange = Extract<WorldChange, LinkDirection>
type ClockChange = Extract<WorldChange, { readonly fault: 'drift' | 'jump' | 'skew' }>
type DiskChange = Extract<
  WorldChange,
  { readonly fault: 'slowDisk' | 'fullDisk' | 'failDisk' | 'tearDisk' | 'corruptDisk' | 'loseFiles' }
>

function assertNotRoot(machine: string): void {
  if (machine === rootMachine) throw new Error(`machine ${rootMachine} is exempt from faults`)
}

function resumeActor(world: World, address: string): void {
  const thread = world.threadOf(address)
  if (thread?.dispatcher?.setPaused(address, false) === true) thread.enqueueJob(() => {})
}

function setThreadsPaused(world: World, isPaused: boolean, machine: string, name?: string): void {
  for (const thread of world.machine(machine).threads.values()) {
    if (name !== undefined && thread.name !== name) continue
    if (isPaused) thread.pause()
    else thread.resume()
  }
}

function machineLinksOf(world: World, { from, to }: LinkDirection): MachineLink[] {
  const others = [...world.machines.keys()].filter(name => name !== rootMachine)
  const expand = (name: string): string[] => {
    assertNotRoot(name)
    return name === '*' ? others : [name]
  }
  return expand(from).flatMap(a => expand(to).flatMap(b => (a === b ? [] : [world.network.machineLink(a, b)])))
}

function applyNetworkChange(world: World, machineLink: MachineLink, fault: NetworkChange): void {
  switch (fault.fault) {
    case 'cut':
      machineLink.cut = true
      return
    case 'heal':
      return world.network.heal(machineLink)
    case 'slow':
      machineLink.slowFactor = fault.factor
      return
    case 'lose':
      machineLink.loss = fault.share
      return
    case 'duplicate':
      machineLink.duplicate = fault.share
      return
    case 'reorder':
      machineLink.reorder = fault.share
      return
    default:
      return unreachable(fault)
  }
}

function applyClockChange(world: World, fault: ClockChange): void {
  const machine = world.machine(fault.machine)
  if (fault.fault === 'drift') machine.real.setRate(fault.rate, world.timeline.nowUs)
  else if (fault.fault === 'jump') machine.real.jump(fault.byMs)
  else machine.wall.setSkew(fault.byMs)
  for (const thread of machine.threads.values()) thread.clocksChanged()
}

function applyDiskChange(world: World, fault: DiskChange): void {
  const { disk } = world.machine(fault.machine)
  switch (fault.fault) {
    case 'slowDisk':
      disk.slowFactor = fault.factor
      return
    case 'fullDisk':
      disk.full = fault.full
      return
    case 'failDisk':
      disk.failShare = fault.share
      return
    case 'tearDisk':
      disk.tearsOnPowerLoss = true
      return
    case 'corruptDisk':
      return void disk.corrupt(fault.actor)
    case 'loseFiles':
      return disk.loseFiles(fault.loss, fault.actor)
    default:
      return unreachable(fault)
  }
}
