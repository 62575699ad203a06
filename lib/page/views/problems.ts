// Problems: what is wrong with a cluster at one moment of its chronicle, as `kabuki status` would have said then.

import { type Part, problemsOf } from '../../kubernetes/health/index.js'
import type { Problem } from '../../runtime/cli/index.js'
import type { Chronicle } from '../chronicle/index.js'
import { hasLeft } from './leaders.js'
import { isOutside, machineOf } from './naming.js'

export function problemsAt(chronicle: Chronicle, us: number): Problem[] {
  const actors = chronicle.actorsAt(us).filter(({ address, actor }) => actor === 'fabric' || !isOutside(machineOf(address)))
  const left = new Set(actors.flatMap(({ address, reason }) => (hasLeft(reason) ? [machineOf(address)] : [])))
  const isRemoved = ({ address, actor }: Part): boolean => (actor === 'store' || actor === 'etcd') && left.has(machineOf(address))
  const { cuts, slowMs } = chronicle.networkAt(us)
  return problemsOf({ parts: actors.filter(part => !isRemoved(part)), cuts, slowMs, objects: chronicle.objectRecordsAt(us) })
}
