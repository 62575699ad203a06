// Target: the cluster that is to be broken: one that runs, or one of our own that ends with us.

import { setTimeout as sleep } from 'node:timers/promises'
import { answerControl, Cluster } from '../../cluster/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../io/control/node/index.js'
import type { ClusterStatus } from '../../kubernetes/health/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import type { ControlCall, LiveTargets } from '../chaos/index.js'

const controlTimeoutMs = 60_000 // A jump of the clock takes its time.
const ownNodeGraceMs = 5_000
const comesAndGoes = ['controller', 'container']

export interface Target {
  call(call: ControlCall | { readonly method: 'status'; readonly params: object }): Promise<unknown>
  stop(): Promise<void>
}

export async function findTarget(dataDir: string, seed: number, say: (text: string) => void, signal: AbortSignal): Promise<Target> {
  const socket = controlSocketPath(dataDir)
  try {
    await callControl(socket, { method: 'ready', params: {} }, controlTimeoutMs)
    return { call: call => callControl(socket, call, controlTimeoutMs), stop: async () => undefined }
  } catch (error) {
    if (!(error instanceof NotRunning)) throw error
  }
  say(`no cluster runs on ${dataDir}: starting one that ends with this command`)
  // Twice what can be led by another, so that there is somebody to take over.
  const twice = { apiservers: 2, controllerManagers: 2, schedulers: 2 }
  const cluster = await Cluster.start({ nodeGraceMs: ownNodeGraceMs, seed, ...twice, signal })
  await cluster.ready().catch(async error => {
    await cluster.stop()
    throw error
  })
  return { call: call => answerControl(cluster, call), stop: () => cluster.stop() }
}

export const statusOf = (target: Target): Promise<ClusterStatus> => target.call({ method: 'status', params: {} }) as Promise<ClusterStatus>

/** Only what is the same each time it is asked. Supervisors and the wire, on `root`, keep the others alive. */
export function targetsOf({ actors, machines }: ClusterStatus): LiveTargets {
  const components = actors
    .filter(({ address, actor, removed }) => machineOf(address) !== 'root' && !comesAndGoes.includes(actor) && removed !== true)
    .map(({ address, actor, thread }) => ({ address, actor, thread }))
  const used = new Set(components.map(({ address }) => machineOf(address)))
  return { actors: components, machines: machines.map(({ name }) => name).filter(name => used.has(name)) }
}

/** Tries again until it is done: what is being healed may be slow to answer. */
export async function insist(target: Target, call: ControlCall): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      await target.call(call)
      return
    } catch (error) {
      if (tries === 5) throw error
      await sleep(200)
    }
  }
}
