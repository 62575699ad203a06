// Runs one fault of the table against one kind of target. The cluster starts healthy, the fault takes effect and outlasts a shorter fault
// of the same kind, and the cluster recovers when it ends.

import type { Aim, Aims } from './aims.js'
import { becomes, type Subject } from './subject.js'
import { podsPath } from './works.js'

export interface Row {
  /** The fault, without its targets. */
  readonly fault: { readonly action: string; readonly [option: string]: unknown }
  /** The options that keep the fault active when it has no duration. */
  readonly untimed?: object
  /** Arguments to append after the target in `targets`. */
  readonly also?: readonly string[]
  readonly aims: readonly Aims[]
  /**
   * Checks, as a user would, whether the machine, component or pod is free of the fault's effect. Returns undefined if
   * that is not clear yet.
   */
  isWell(cluster: Subject, victim: string): Promise<boolean | undefined>
  /**
   * The action that ends the fault, given the same targets. By default, the fault expires for the first kind of target,
   * and is healed by id for the others.
   */
  readonly mend?: string
  /** The fault is a one-time event, so it does not need to be healed. */
  readonly isOnce?: true
  /** The row only runs with KABUKI_LONG, so another row must also cover its fault. */
  readonly isCostly?: true
  /** A duration that is long enough to observe the effect. It defaults to six times `patienceMs`. */
  readonly forMs?: number
  /** Does whatever the victims need in order to recover, such as advancing the clock. */
  afterwards?(cluster: Subject, victims: readonly string[]): Promise<unknown>
}

const limitMs = 60_000
const shortMs = 200
/** Most victims would recover within this time if the end of the short fault had wrongly healed them. */
const recoveryMs = 1_500

/** Rejects with a description of the step that failed. `seenWell` holds the victims that were healthy at this row's last check. */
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
  if (aim.isUnstarted !== true) await expect(unseen, true, 'is unhealthy before the fault')
  const forMs = row.forMs ?? 6 * cluster.patienceMs
  const fault = { ...row.fault, ...whom, targets: [...whom.targets, ...(row.also ?? [])] }
  const { id, targets } = await cluster.inject(isTimed ? { ...fault, forMs } : { ...fault, ...row.untimed })
  const hit = whom.pick === undefined ? victims : victims.filter(name => targets.some(target => target.split('/').includes(name)))
  if (hit.length !== (whom.pick ?? victims.length)) throw new Error(`drawn were ${targets.join(', ')}`)
  await expect(hit, false, 'is not affected by the fault')
  if (!isTimed && row.isOnce !== true && row.fault.forMs === undefined) {
    const short = { ...row.fault, ...whom, pick: undefined, forMs: shortMs }
    await cluster.inject({ ...short, targets: [...(targets.length > 0 ? [targets.join(',')] : []), ...(row.also ?? [])] })
    await cluster.sleep(2 * shortMs)
    await row.afterwards?.(cluster, hit)
    // A pod that fails its liveness probe is briefly healthy after each restart, so the effect only has to reappear.
    const [name = ''] = hit
    await becomes(cluster, () => row.isWell(cluster, name), recoveryMs)
    await expect([name], false, 'recovered when a shorter, overlapping fault ended')
  }
  // Store members are skipped, because a write needs both and so cannot show which one is affected.
  const others = [...spared, ...victims.filter(name => !hit.includes(name) && !name.startsWith('control-'))]
  await expect(others, true, 'is affected although it is not a target')
  if (row.mend !== undefined) await cluster.inject({ action: row.mend, targets: whom.targets })
  else if (!isTimed && row.isOnce !== true) await cluster.inject({ action: 'heal', targets: [id] })
  else if (row.afterwards !== undefined && isTimed) await cluster.sleep(forMs)
  await row.afterwards?.(cluster, hit)
  await expect(hit, true, 'is still unhealthy after the fault')
}

/** Heals all faults and deletes all pods after a row, even if the row failed. */
export async function tidyUp(cluster: Subject): Promise<void> {
  await cluster.inject({ action: 'heal', all: true })
  await becomes(cluster, async () => (await cluster.request('DELETE', `${podsPath}?gracePeriodSeconds=0`)).code === 200, limitMs)
}
