// The columns of the matrix. Each has one or two faults, which are healed together.

import { controlMachines, type LiveRestore, type PlaneFault, type ProcessAction } from '../planes/plane.js'
import { victim } from './objects.js'
import type { RestoreOptions } from './restore.js'

export interface Column {
  readonly name: string
  readonly faults?: readonly PlaneFault[]
  /** These faults begin `laterS` after the others. */
  readonly laterFaults?: readonly PlaneFault[]
  /** A webhook for the creation of pods. */
  readonly webhook?: 'dead' | 'slow'
  /** A backup from before the fault's start is restored then. */
  readonly restore?: LiveRestore & RestoreOptions
  readonly durationS?: number
}

export const laterS = 15
/** This is longer than a node's grace period together with a short toleration. */
export const defaultDurationS = 75
export const recoveryS = 75
/** The column without a fault. A cell counts only if it differs from this one. */
export const baseline = 'no fault'

const on = (action: ProcessAction, ...targets: string[]): PlaneFault[] => targets.map(target => ({ action, target }))
const both = (role: string): string[] => [`control-0/${role}`, `control-1/${role}`]
const followers = both('store')
const kubelet = `${victim}/kubelet`
const runtime = `${victim}/containers`
const partition: PlaneFault = { action: 'partition', target: victim }

export const columns: readonly Column[] = [
  { name: baseline },
  { name: 'API servers killed', faults: on('kill', ...both('apiserver')) },
  { name: 'API servers paused', faults: on('pause', ...both('apiserver')) },
  { name: 'API servers restarted', faults: on('restart', ...both('apiserver')) },
  { name: 'managers killed', faults: on('kill', ...both('controller-manager')) },
  { name: 'leading manager paused', faults: on('pause', 'control-0/controller-manager') },
  { name: 'leading manager restarted', faults: on('restart', 'control-0/controller-manager') },
  { name: 'schedulers killed', faults: on('kill', ...both('scheduler')) },
  { name: 'leading scheduler paused', faults: on('pause', 'control-0/scheduler') },
  { name: 'store leader killed', faults: on('kill', 'control-2/store') },
  { name: 'store quorum killed', faults: on('kill', ...followers) },
  { name: 'kubelet killed', faults: on('kill', kubelet) },
  { name: 'kubelet paused', faults: on('pause', kubelet) },
  { name: 'kubelet restarted', faults: on('restart', kubelet) },
  { name: 'runtime killed', faults: on('kill', runtime) },
  { name: 'runtime paused', faults: on('pause', runtime), durationS: 150 },
  { name: 'node rebooted', faults: [{ action: 'reboot', target: victim }] },
  { name: 'node powered off', faults: [{ action: 'power-off', target: victim }] },
  { name: 'node partitioned', faults: [partition] },
  { name: 'link to node cut', faults: [{ ...partition, direction: 'to' }] },
  { name: 'link from node cut', faults: [{ ...partition, direction: 'from' }] },
  { name: 'one disk slow', faults: [{ action: 'slow-disk', target: 'control-0/store', delayMs: 2000 }] },
  {
    name: 'all disks slow',
    faults: controlMachines.map(machine => ({ action: 'slow-disk', target: `${machine}/store`, delayMs: 200 }))
  },
  { name: 'webhook dead', webhook: 'dead' },
  { name: 'webhook slow', webhook: 'slow' },
  {
    name: 'API servers killed, kubelet restarted',
    faults: on('kill', ...both('apiserver')),
    laterFaults: on('restart', kubelet)
  },
  {
    name: 'node partitioned, manager restarted',
    faults: [partition],
    laterFaults: on('restart', 'control-0/controller-manager')
  },
  {
    name: 'API servers killed, node rebooted',
    faults: on('kill', ...both('apiserver')),
    laterFaults: [{ action: 'reboot', target: victim }]
  },
  { name: 'leading manager stopped', faults: on('stop', 'control-0/controller-manager') },
  { name: 'leading scheduler restarted', faults: on('restart', 'control-0/scheduler') },
  { name: 'store leader paused', faults: on('pause', 'control-2/store') },
  { name: 'store quorum paused', faults: on('pause', ...followers) },
  { name: 'API servers stopped', faults: on('stop', ...both('apiserver')) },
  { name: 'one API server killed', faults: on('kill', 'control-0/apiserver') },
  { name: 'store disks full', faults: followers.map(target => ({ action: 'fill-disk', target })) },
  { name: 'node loses packets', faults: [{ action: 'lose', target: victim, share: 0.1 }] },
  { name: 'runtime paused, kubelet restarted', faults: on('pause', runtime), laterFaults: on('restart', kubelet) }
]

export const restoreColumns: readonly Column[] = [
  { name: baseline },
  { name: 'restored', restore: { isBumped: false, restartsServers: false } },
  { name: 'restored, API servers restarted', restore: { isBumped: false, restartsServers: true } },
  { name: 'restored with a bump', restore: { isBumped: true, restartsServers: false } },
  { name: 'restored with a bump, API servers restarted', restore: { isBumped: true, restartsServers: true } }
]
