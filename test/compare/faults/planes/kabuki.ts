// Holds what kabuki's two hosts share: the cluster's configuration, the translation of faults, and the placement of
// leaders.

import type { Fault } from '../../../../lib/faults/index.js'
import {
  controlMachines,
  leasePath,
  machineOfHolder,
  type Plane,
  type PlaneFault,
  type PlaneOptions,
  read,
  waitUntil
} from './plane.js'

export const configOf = ({ nodes, storeQuotaBytes = 0 }: PlaneOptions) => ({
  timing: 'kubernetes',
  nodes,
  // Upstream's nodes had this many when they were recorded.
  nodeCapacity: { cpu: '2' },
  storeQuotaBytes,
  stores: 3,
  apiservers: 2,
  controllerManagers: 2,
  schedulers: 2
})

export function faultOf({ target, ...fault }: PlaneFault): Fault {
  if (fault.action === 'partition') {
    const targets = [target, controlMachines.filter(other => other !== target).join()]
    if (fault.direction === undefined) return { action: 'partition', targets }
    return { action: 'cut', targets: fault.direction === 'to' ? targets.reverse() : targets, oneWay: true }
  }
  if (fault.action === 'lose') return { ...fault, targets: [target, controlMachines.join()] }
  if (fault.action === 'reboot') return { action: 'kill', targets: [target], power: true }
  if (fault.action === 'power-off') return { action: 'kill', targets: [target], power: true, stayDown: true }
  if (fault.action === 'restart') return { action: 'kill', targets: [target] }
  // The lab kills the containers together with their runtime. The thread of the shim holds both.
  if (fault.action === 'kill' && target.endsWith('/containers'))
    return { ...fault, targets: [target.replace(/containers$/, 'shim')], stayDown: true }
  if (fault.action === 'kill') return { ...fault, targets: [target], stayDown: true }
  return { ...fault, targets: [target] }
}

export const healingOf = (component?: string): Fault =>
  component === undefined ? { action: 'heal', targets: [], all: true } : { action: 'resume', targets: [component] }

/** The server is a paused pod on the second node. */
export async function startPausedServer(plane: Plane): Promise<object> {
  const metadata = { name: 'hanging', labels: { app: 'hanging' } }
  const path = '/api/v1/namespaces/default'
  const create = (resource: string, spec: object) =>
    plane.send({ method: 'POST', path: `${path}/${resource}`, body: { metadata, spec }, server: 0, timeoutS: 5 })
  await create('pods', {
    nodeName: 'worker-2',
    containers: [{ name: 'web', image: plane.webImage, ports: [{ containerPort: 80 }] }]
  })
  await create('services', { selector: metadata.labels, ports: [{ port: 443, targetPort: 80 }] })
  await waitUntil(
    plane,
    'the server runs',
    async () => (await read(plane, `${path}/pods/hanging`))?.status.phase === 'Running'
  )
  await plane.inject({ action: 'pause', target: 'pod/hanging' })
  return { service: { namespace: 'default', name: 'hanging' } }
}

/** Holds elections until the leaders are where `plane.ts` says. */
export async function placeLeaders(plane: Plane): Promise<void> {
  await waitUntil(plane, 'control-2 leads the store', async () => {
    const leader = await plane.storeLeader()
    if (leader === 'control-2' || leader === undefined) return leader !== undefined
    await plane.inject({ action: 'kill', target: `${leader}/store` })
    await waitUntil(plane, 'another member leads', async () => ![leader, undefined].includes(await plane.storeLeader()))
    await plane.heal()
    await plane.sleep(2)
    return false
  })
  await Promise.all(['controller-manager', 'scheduler'].map(role => moveLease(plane, role)))
  await plane.heal()
}

async function moveLease(plane: Plane, role: string): Promise<void> {
  const leader = async () => machineOfHolder(await read(plane, leasePath(role)))
  await waitUntil(plane, `a ${role} leads`, leader)
  if ((await leader()) === 'control-0') return
  await plane.inject({ action: 'kill', target: `control-1/${role}` })
  // This saves waiting for its expiry.
  await plane.send({ method: 'DELETE', path: leasePath(role), server: 0, timeoutS: 5 })
  await waitUntil(plane, `control-0/${role} leads`, async () => (await leader()) === 'control-0')
}
