// Plans how a machine that keeps running follows a change of the cluster's nodes.

import { deepEqual } from '../object/index.js'
import type { ChildSpec, MachineSpec } from './topology.js'

/** A message to the machine's supervisor. */
interface ChildChange {
  readonly type: 'add' | 'revise' | 'drop'
  readonly child: ChildSpec
}

/** A component that starts on demand is not revised, because the dashboard discovers the nodes itself. */
export function planChildChanges(before: MachineSpec, after: MachineSpec): ChildChange[] {
  const dropped = before.children.filter(({ address }) => !after.children.some(child => child.address === address))
  const changes = dropped.map((child): ChildChange => ({ type: 'drop', child }))
  for (const child of after.children) {
    const old = before.children.find(({ address }) => address === child.address)
    if (old === undefined) changes.push({ type: 'add', child })
    else if (child.onDemand !== true && !deepEqual(old.args, child.args)) changes.push({ type: 'revise', child })
  }
  return changes
}
