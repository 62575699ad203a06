// A `WorldChange` is a value that describes one change to the threads, network, clocks or disks of a simulated world.
// Each change that persists has a counterpart that undoes it, and `heal` undoes them all.
//
// This is the simulator's low-level mechanism. The nemesis generates random changes, and the faults that users request
// (lib/faults) are implemented with them. The discriminant is named `fault` because it is part of the released JSON
// output of `kabuki sim`.

import { machineOf } from '../actor/index.js'
import { unreachable } from '../std/index.js'
import type { Loss } from './disk.js'
import type { Lane } from './link.js'
import { rootMachine, type World } from './world.js'

/** One direction between two machines. `*` matches every machine except `root`. */
interface Way {
  readonly from: string
  readonly to: string
}

export type WorldChange =
  | { readonly fault: 'crashActor' | 'restartActor' | 'pauseActor' | 'resumeActor'; readonly actor: string }
  | { readonly fault: 'crashThread' | 'restartThread' | 'pauseThread' | 'resumeThread'; readonly thread: string }
  | { readonly fault: 'restartMachine' | 'pauseMachine' | 'resumeMachine'; readonly machine: string }
  /** `power` means a power loss. The other machines are then not notified, and some or all unsynced data is lost. */
  | { readonly fault: 'crashMachine'; readonly machine: string; readonly power: boolean }
  | ({ readonly fault: 'cut' | 'heal' } & Way)
  /** Multiplies the network delay. A factor of 1 ends the fault. */
  | ({ readonly fault: 'slow'; readonly factor: number } & Way)
  /** Affects a fraction of the envelopes, from 0 to 1. A share of 0 ends the fault. */
  | ({ readonly fault: 'lose' | 'duplicate' | 'reorder'; readonly share: number } & Way)
  /** Sets the speed of the machine's real clock. A rate of 1 ends the fault. */
  | { readonly fault: 'drift'; readonly machine: string; readonly rate: number }
  /** Makes the machine's real clock jump forward. */
  | { readonly fault: 'jump'; readonly machine: string; readonly byMs: number }
  /** Sets the machine's offset from the cluster clock. An offset of 0 ends the fault. */
  | { readonly fault: 'skew'; readonly machine: string; readonly byMs: number }
  | { readonly fault: 'slowDisk'; readonly machine: string; readonly factor: number }
  | { readonly fault: 'fullDisk'; readonly machine: string; readonly full: boolean }
  /** Makes a fraction of the disk's syncs fail. */
  | { readonly fault: 'failDisk'; readonly machine: string; readonly share: number }
  /** Makes the next power loss tear the write that is in progress. */
  | { readonly fault: 'tearDisk'; readonly machine: string }
  /** Flips one bit of synced data, in the actor's volume if one is given, and otherwise in a random volume of the machine. */
  | { readonly fault: 'corruptDisk'; readonly machine: string; readonly actor?: string }
  /** Deletes or truncates files on a machine that is down, in the actor's volume if one is given, and otherwise in a random volume. */
  | { readonly fault: 'loseFiles'; readonly machine: string; readonly loss: Loss; readonly actor?: string }

/** Applies a change and reports it to the trace and the observer. */
export function inject(world: World, fault: WorldChange): void {
  world.trace.log(world.timeline.nowUs, 'nemesis', fault.fault, { ...fault })
  world.observation?.injected(fault)
  changeWorld(world, fault)
}

/** Applies a change immediately. Throws if it targets the `root` machine or its links, which are exempt from faults. */
export function changeWorld(world: World, change: WorldChange): void {
  apply(world, change)
  world.observation?.survey()
}

function apply(world: World, fault: WorldChange): void {
  if ('actor' in fault && fault.actor !== undefined) refuseRoot(machineOf(fault.actor))
  if ('thread' in fault) refuseRoot(machineOf(fault.thread))
  if ('machine' in fault) refuseRoot(fault.machine)
  switch (fault.fault) {
    case 'crashActor':
      return world.killActor(fault.actor)
    case 'restartActor':
      return world.restart(root => root.address === fault.actor)
    case 'pauseActor':
      return void world.place(fault.actor)?.dispatcher?.setPaused(fault.actor, true)
    case 'resumeActor':
      return resumeActor(world, fault.actor)
    case 'crashThread':
      return world.killThread(fault.thread)
    case 'restartThread':
      return world.restart(root => root.thread === fault.thread)
    case 'pauseThread':
    case 'resumeThread':
      return holdThreads(world, fault.fault === 'pauseThread', machineOf(fault.thread), fault.thread)
    case 'crashMachine':
      return world.killMachine(fault.machine, fault.power)
    case 'restartMachine':
      return world.restartMachine(fault.machine)
    case 'pauseMachine':
    case 'resumeMachine':
      return holdThreads(world, fault.fault === 'pauseMachine', fault.machine)
    case 'cut':
    case 'heal':
    case 'slow':
    case 'lose':
    case 'duplicate':
    case 'reorder':
      for (const lane of lanesOf(world, fault)) disturb(world, lane, fault)
      return
    case 'drift':
    case 'jump':
    case 'skew':
      return shiftClock(world, fault)
    default:
      return breakDisk(world, fault)
  }
}

/**
 * Ends all faults. It restarts machines and top-level actors, resumes everything that is paused, and restores the
 * network, clocks and disks. The machines in `behind` and their links are left as they are.
 */
export function heal(world: World, behind: readonly string[] = []): void {
  world.trace.log(world.timeline.nowUs, 'nemesis', 'healed', { behind: behind.join(' ') })
  const left = new Set(behind)
  for (const lane of world.network.lanes()) {
    if (left.has(lane.from) || left.has(lane.to)) continue
    world.network.heal(lane)
    lane.mend()
  }
  for (const machine of world.machines.values()) {
    if (left.has(machine.name)) continue
    machine.real.run(1, world.timeline.nowUs)
    machine.wall.skew(0)
    machine.disk.mend()
    world.restartMachine(machine.name)
    holdThreads(world, false, machine.name)
    for (const thread of machine.threads.values())
      for (const address of [...(thread.dispatcher?.addresses() ?? [])]) resumeActor(world, address)
  }
  world.clocksChanged()
  world.restart(({ address }) => !left.has(machineOf(address)))
  world.observation?.survey()
}

type NetworkChange = Extract<WorldChange, Way>
type ClockChange = Extract<WorldChange, { readonly fault: 'drift' | 'jump' | 'skew' }>
type DiskChange = Extract<WorldChange, { readonly fault: 'slowDisk' | 'fullDisk' | 'failDisk' | 'tearDisk' | 'corruptDisk' | 'loseFiles' }>

function refuseRoot(machine: string): void {
  if (machine === rootMachine) throw new Error(`machine ${rootMachine} is exempt from faults`)
}

function resumeActor(world: World, address: string): void {
  const thread = world.place(address)
  if (thread?.dispatcher?.setPaused(address, false) === true) thread.job(() => {})
}

function holdThreads(world: World, hold: boolean, machine: string, name?: string): void {
  for (const thread of world.machine(machine).threads.values()) {
    if (name !== undefined && thread.name !== name) continue
    if (hold) thread.pause()
    else thread.resume()
  }
}

function lanesOf(world: World, { from, to }: Way): Lane[] {
  const others = [...world.machines.keys()].filter(name => name !== rootMachine)
  const named = (name: string): string[] => {
    refuseRoot(name)
    return name === '*' ? others : [name]
  }
  return named(from).flatMap(a => named(to).flatMap(b => (a === b ? [] : [world.network.lane(a, b)])))
}

function disturb(world: World, lane: Lane, fault: NetworkChange): void {
  switch (fault.fault) {
    case 'cut':
      lane.cut = true
      return
    case 'heal':
      return world.network.heal(lane)
    case 'slow':
      lane.slow = fault.factor
      return
    case 'lose':
      lane.loss = fault.share
      return
    case 'duplicate':
      lane.duplicate = fault.share
      return
    case 'reorder':
      lane.reorder = fault.share
      return
    default:
      return unreachable(fault)
  }
}

function shiftClock(world: World, fault: ClockChange): void {
  const machine = world.machine(fault.machine)
  if (fault.fault === 'drift') machine.real.run(fault.rate, world.timeline.nowUs)
  else if (fault.fault === 'jump') machine.real.jump(fault.byMs)
  else machine.wall.skew(fault.byMs)
  for (const thread of machine.threads.values()) thread.clocksChanged()
}

function breakDisk(world: World, fault: DiskChange): void {
  const { disk } = world.machine(fault.machine)
  switch (fault.fault) {
    case 'slowDisk':
      disk.slow = fault.factor
      return
    case 'fullDisk':
      disk.full = fault.full
      return
    case 'failDisk':
      disk.failing = fault.share
      return
    case 'tearDisk':
      disk.torn = true
      return
    case 'corruptDisk':
      return void disk.corrupt(fault.actor)
    case 'loseFiles':
      return disk.lose(fault.loss, fault.actor)
    default:
      return unreachable(fault)
  }
}
