// Problems: what is wrong with a cluster at one moment of its chronicle, as `kabuki status` would have said then.

import type { Problem } from '../../../kubernetes/health/index.js'
import { healthOf, type Part, problemsOf, quorum, troubleOf } from '../../../kubernetes/health/index.js'
import type { Chronicle } from '../../chronicle/index.js'
import { hasLeft } from '../leaders.js'
import { isOutside, machineOf } from '../naming.js'

// The door passes these on from here: one that names another door is loaded whole, with the scheduler (build/page/doors.ts).
export { healthOf, quorum, troubleOf }

export function problemsAt(chronicle: Chronicle, us: number): Problem[] {
  const actors = chronicle.actorsAt(us).filter(({ address, actor }) => actor === 'fabric' || !isOutside(machineOf(address)))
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
