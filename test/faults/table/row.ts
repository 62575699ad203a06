// Runs one fault of the table against one kind of target. The cluster starts healthy, the fault takes effect and outlasts a shorter fault
// of the same kind, and the cluster recovers when it ends.

import type { Aim, Aims } from './aims.js'
import { becomes, type Subject } from './subject.js'
import { podsPath } from './works.js'

export interface Row {
  /** Without whom it hits. */
  readonly fault: { readonly action: string; readonly [option: string]: unknown }
  /** The options that make it last where it has no time. */
  readonly untimed?: object
  /** What follows the target in `targets`. */
  readonly also?: readonly string[]
  readonly aims: readonly Aims[]
  /** Looks, as a user would, whether the fault does not show in that machine, component or pod. Undefined: it cannot tell yet. */
  isWell(cluster: Subject, victim: string): Promise<boolean | undefined>
  /** Ends it, given the same targets. Absent: against the first kind of target its time ends it, against the others `heal` with its id. */
  readonly mend?: string
  /** It happens once and is never in force, so nothing has to end it. */
  readonly isOnce?: true
  /** It runs only under KABUKI_LONG, so its fault needs another row. */
  readonly isCostly?: true
  /** Long enough to be seen. Default: six times the cluster's patience. */
  readonly forMs?: number
  /** What the victims need before they are well again, such as time. */
  afterwards?(cluster: Subject, victims: readonly string[]): Promise<unknown>
}

const limitMs = 60_000
const shortMs = 200
/** Most victims would be well again within this time if the short fault had healed them. */
const recoveryMs = 1_500

/** Rejects with the step that failed. `seenWell`: those that were well when this row last looked at them. */
export async function runRow(cluster: Subject, row: Row, aim: Aim, isTimed: boolean, seenWell: Set<string>): Promise<void> {
  const expect = async (names: readonly string[], isWell: boolean, what: string): Promise<void> => {
    for (const name of names) {
      seenWell.delete(name)
      if (!(await becomes(cluster, async () => (await row.isWell(cluster, name)) === isWell, limitMs))) throw new Error(`${name} ${what}`)
      if (isWell) seenWell.add(name)
    }
  }
  const { whom, victims, spared = [] } = aim
  const unseen = victims.filter(name => !seenWell.has(name))
  if (aim.isUnstarted !== true) await expect(unseen, true, 'is not well before the fault')
  const forMs = row.forMs ?? 6 * cluster.patienceMs
  const fault = { ...row.fault, ...whom, targets: [...whom.targets, ...(row.also ?? [])] }
  const { id, targets } = await cluster.inject(isTimed ? { ...fault, forMs } : { ...fault, ...row.untimed })
  const hit = whom.pick === undefined ? victims : victims.filter(name => targets.some(target => target.split('/').includes(name)))
  if (hit.length !== (whom.pick ?? victims.length)) throw new Error(`drawn were ${targets.join(', ')}`)
  await expect(hit, false, 'shows nothing of the fault')
  if (!isTimed && row.isOnce !== true && row.fault.forMs === undefined) {
    const short = { ...row.fault, ...whom, pick: undefined, forMs: shortMs }
    await cluster.inject({ ...short, targets: [...(targets.length > 0 ? [targets.join(',')] : []), ...(row.also ?? [])] })
    await cluster.sleep(2 * shortMs)
    await row.afterwards?.(cluster, hit)
    // A pod that fails its liveness probe is well for a moment after each restart, so the fault only has to show again.
    const [name = ''] = hit
    await becomes(cluster, () => row.isWell(cluster, name), recoveryMs)
    await expect([name], false, 'is well since a short fault has ended')
  }
  // Members that are both needed cannot be told apart by a write.
  const others = [...spared, ...victims.filter(name => !hit.includes(name) && !name.startsWith('control-'))]
  await expect(others, true, 'is hit too')
  if (row.mend !== undefined) await cluster.inject({ action: row.mend, targets: whom.targets })
  else if (!isTimed && row.isOnce !== true) await cluster.inject({ action: 'heal', targets: [id] })
  else if (row.afterwards !== undefined && isTimed) await cluster.sleep(forMs)
  await row.afterwards?.(cluster, hit)
  await expect(hit, true, 'is not well after the fault')
}

/** Takes away what a row left, also one that failed. */
export async function tidyUp(cluster: Subject): Promise<void> {
  await cluster.inject({ action: 'heal', all: true })
  await becomes(cluster, async () => (await cluster.request('DELETE', `${podsPath}?gracePeriodSeconds=0`)).code === 200, limitMs)
}
