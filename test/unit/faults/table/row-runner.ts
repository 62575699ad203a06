// Runs one fault of the table against one kind of target. The cluster starts healthy, the fault takes effect and
// outlasts a shorter fault of the same kind, and the cluster recovers when it ends.

import { type ClusterUnderTest, eventually } from './cluster-under-test.js'
import { podsPath } from './health-checks.js'
import type { TargetCase, TargetCases } from './target-cases.js'

export interface FaultRow {
  /** The fault, without its targets. */
  readonly fault: { readonly action: string; readonly [option: string]: unknown }
  /** The options that keep the fault active when it has no duration. */
  readonly untimed?: object
  /** Arguments to append after the target in `targets`. */
  readonly extraArguments?: readonly string[]
  readonly targetCases: readonly TargetCases[]
  /**
   * Checks, as a user would, whether the machine, component or pod is free of the fault's effect. Returns undefined if
   * that is not clear yet.
   */
  isHealthy(cluster: ClusterUnderTest, victim: string): Promise<boolean | undefined>
  /**
   * The action that ends the fault, given the same targets. By default, the fault expires for the first kind of target,
   * and is healed by id for the others.
   */
  readonly healAction?: string
  /** The fault is a one-time event, so it does not need to be healed. */
  readonly isOnce?: true
  /** The row only runs with KABUKI_LONG, so another row must also cover its fault. */
  readonly isCostly?: true
  /** A duration that is long enough to observe the effect. It defaults to six times `timeoutMs`. */
  readonly forMs?: number
  /** Does whatever the victims need in order to recover, such as advancing the clock. */
  recover?(cluster: ClusterUnderTest, victims: readonly string[]): Promise<unknown>
}

const limitMs = 60_000
const shortMs = 200
/** Most victims would recover within this time if the end of the short fault had wrongly healed them. */
const recoveryMs = 1_500

/**
 * Rejects with a description of the step that failed. `knownHealthy` holds the victims that were healthy at this row's
 * last check.
 */
export async function runRow(
  cluster: ClusterUnderTest,
  row: FaultRow,
  targetCase: TargetCase,
  isTimed: boolean,
  knownHealthy: Set<string>
): Promise<void> {
  const expect = async (names: readonly string[], isHealthy: boolean, failureMessage: string): Promise<void> => {
    for (const name of names) {
      knownHealthy.delete(name)
      if (!(await eventually(cluster, async () => (await row.isHealthy(cluster, name)) === isHealthy, limitMs)))
        throw new Error(`${name} ${failureMessage}`)
      if (isHealthy) knownHealthy.add(name)
    }
  }
  const { selector, victims, unaffected = [] } = targetCase
  const unchecked = victims.filter(name => !knownHealthy.has(name))
  if (targetCase.isUnstarted !== true) await expect(unchecked, true, 'is unhealthy before the fault')
  const forMs = row.forMs ?? 6 * cluster.timeoutMs
  const fault = { ...row.fault, ...selector, targets: [...selector.targets, ...(row.extraArguments ?? [])] }
  const { id, targets } = await cluster.inject(isTimed ? { ...fault, forMs } : { ...fault, ...row.untimed })
  const affected =
    selector.pick === undefined
      ? victims
      : victims.filter(name => targets.some(target => target.split('/').includes(name)))
  if (affected.length !== (selector.pick ?? victims.length)) throw new Error(`drawn were ${targets.join(', ')}`)
  await expect(affected, false, 'is not affected by the fault')
  if (!isTimed && row.isOnce !== true && row.fault.forMs === undefined) {
    const short = { ...row.fault, ...selector, pick: undefined, forMs: shortMs }
    await cluster.inject({
      ...short,
      targets: [...(targets.length > 0 ? [targets.join(',')] : []), ...(row.extraArguments ?? [])]
    })
    await cluster.sleep(2 * shortMs)
    await row.recover?.(cluster, affected)
    // A pod that fails its liveness probe is briefly healthy after each restart, so the effect only has to reappear.
    const [name = ''] = affected
    await eventually(cluster, () => row.isHealthy(cluster, name), recoveryMs)
    await expect([name], false, 'recovered when a shorter, overlapping fault ended')
  }
  // Store members are skipped, because a write needs both and so cannot show which one is affected.
  const others = [...unaffected, ...victims.filter(name => !affected.includes(name) && !name.startsWith('control-'))]
  await expect(others, true, 'is affected although it is not a target')
  if (row.healAction !== undefined) await cluster.inject({ action: row.healAction, targets: selector.targets })
  else if (!isTimed && row.isOnce !== true) await cluster.inject({ action: 'heal', targets: [id] })
  else if (row.recover !== undefined && isTimed) await cluster.sleep(forMs)
  await row.recover?.(cluster, affected)
  await expect(affected, true, 'is still unhealthy after the fault')
}

/** Heals all faults and deletes all pods after a row, even if the row failed. */
export async function cleanUp(cluster: ClusterUnderTest): Promise<void> {
  await cluster.inject({ action: 'heal', all: true })
  await eventually(
    cluster,
    async () => (await cluster.request('DELETE', `${podsPath}?gracePeriodSeconds=0`)).code === 200,
    limitMs
  )
}
