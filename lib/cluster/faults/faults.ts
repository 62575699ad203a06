// Faults: what `kabuki chaos`, the library and the page ask a running cluster to break or mend. An option that means nothing to a fault is refused.

import type { ShutdownGrace } from '../../kubernetes/kubelet/index.js'
import { machineOf } from '../../runtime/actor/index.js'
import type { Cluster } from '../cluster.js'

export interface ChaosParams {
  readonly action: 'kill' | 'pause' | 'resume' | 'cut' | 'slow' | 'heal' | 'exhaust' | 'shutdown' | 'terminate'
  /** `exhaust`: a machine, and of what. */
  readonly targets: readonly string[]
  readonly forMs?: number
  readonly stayDown?: boolean
  readonly power?: boolean
  readonly delayMs?: number
  /** Of a shutdown: how long pods have, by priority. */
  readonly graces?: readonly ShutdownGrace[]
}

type Options = Omit<ChaosParams, 'action' | 'targets'>

const forms: Readonly<Record<ChaosParams['action'], { readonly targetsMax: number; readonly options: readonly (keyof Options)[] }>> = {
  kill: { targetsMax: 1, options: ['forMs', 'stayDown', 'power'] },
  pause: { targetsMax: 1, options: ['forMs'] },
  resume: { targetsMax: 1, options: [] },
  cut: { targetsMax: 2, options: [] },
  slow: { targetsMax: 2, options: ['delayMs'] },
  heal: { targetsMax: 2, options: [] },
  exhaust: { targetsMax: 2, options: ['forMs'] },
  shutdown: { targetsMax: 1, options: ['forMs', 'graces'] },
  terminate: { targetsMax: 1, options: [] }
}
const timerMsMax = 2 ** 31 - 1 // A timer for longer fires at once.

/** What was done, in words. */
export async function injectFault(cluster: Cluster, params: ChaosParams): Promise<string> {
  const beganMs = performance.now()
  refuseForm(params)
  const done = await broken(cluster, params)
  cluster.actions.add(cluster, params, beganMs)
  return done
}

function refuseForm({ action, targets, ...options }: ChaosParams): void {
  if (!Object.hasOwn(forms, action)) throw new Error(`there is no fault ${JSON.stringify(action)}: ${Object.keys(forms).join(', ')}`)
  const form = forms[action]
  if (targets.length > form.targetsMax) throw new Error(`${action} takes ${form.targetsMax === 1 ? 'one target' : 'two targets'} at most`)
  for (const [name, value] of Object.entries(options)) {
    if (value !== false && !form.options.includes(name as keyof Options)) throw new Error(`${action} has no option ${name}`)
    if (name.endsWith('Ms') && !(typeof value === 'number' && value >= 0 && value <= timerMsMax))
      throw new Error(`${name} is a number of milliseconds, at most 24 days`)
  }
}

async function broken({ chaos, nodeFaults }: Cluster, { action, targets, ...options }: ChaosParams): Promise<string> {
  const [first, second] = targets
  if (action === 'heal') {
    if (second === undefined) await nodeFaults.heal(first)
    return chaos.heal(first, second)
  }
  if (action === 'resume' && first === undefined) {
    await nodeFaults.resumeAll()
    return chaos.resumeAll(machine => nodeFaults.isGone(machine))
  }
  if (first === undefined) throw new Error(`${action} what? name an actor, a thread or a machine`)
  const machine = machineOf(first)
  if (nodeFaults.isGone(machine) && !(action === 'resume' && first === machine))
    throw new Error(`${machine} was terminated: \`kabuki chaos resume ${machine}\` starts a new instance`)
  switch (action) {
    case 'kill':
      return chaos.kill(first, options)
    case 'pause':
      return chaos.pause(first, options.forMs)
    case 'resume':
      await nodeFaults.resume(first)
      return chaos.resume(first)
    case 'exhaust':
      return nodeFaults.exhaust(first, second, options.forMs)
    case 'shutdown':
      return nodeFaults.shutDown(first, options)
    case 'terminate':
      return nodeFaults.terminate(first)
    case 'cut':
      return chaos.cut(first, second)
    case 'slow':
      if (options.delayMs === undefined || !(options.delayMs > 0)) throw new Error('slower by how much?')
      if (second !== undefined && nodeFaults.isNode(first) && nodeFaults.isNode(second))
        throw new Error(`${first} and ${second} exchange no messages, and connections of pods cannot be slowed: name one of them alone`)
      return chaos.slow(first, second, options.delayMs)
  }
}
