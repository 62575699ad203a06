// Lists a cluster's problems at one moment, as `kabuki status` would have reported them.

import type { Problem } from '../../../kubernetes/health/index.js'
import { healthOf, type Part, problemsOf, quorum, troubleOf } from '../../../kubernetes/health/index.js'
import type { Chronicle } from '../../cluster-history/index.js'
import { hasLeft } from '../leaders.js'
import { isOutside, machineOf } from '../naming.js'

// These are re-exported here because an index file that refers to another index makes the bundler include all of it,
// even the scheduler (see build/dashboard/doors.ts).
export { healthOf, quorum, troubleOf }

export function problemsAt(chronicle: Chronicle, us: number): Problem[] {
  const actors = chronicle
    .actorsAt(us)
    .filter(({ address, actor }) => actor === 'fabric' || actor === 'dns' || !isOutside(machineOf(address)))
  const left = new Set(actors.flatMap(({ address, reason }) => (hasLeft(reason) ? [machineOf(address)] : [])))
  const isRemoved = ({ address, actor }: Part): boolean => (actor === 'store' || actor === 'etcd') && left.has(machineOf(address))
  const { cuts, slowMs } = chronicle.networkAt(us)
  return problemsOf({
    parts: actors.filter(part => !hasLeft(part.reason) && !isRemoved(part)),
    cuts,
    slowMs,
    objects: chronicle.objectRecordsAt(us)
  })
}
