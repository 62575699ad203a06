// Table rows for the faults that apply only to nodes.

import { nodes } from '../aims.js'
import type { Row } from '../row.js'
import type { Subject } from '../subject.js'
import { runsOn } from '../works.js'

const pressureLastsMs = 310_000 // A kubelet reports pressure for five minutes after it has ended.

async function hasRoom(cluster: Subject, name: string): Promise<boolean> {
  const { body } = await cluster.request('GET', `/api/v1/nodes/${name}`)
  return body?.status?.conditions?.some(({ type, status }: any) => type === 'DiskPressure' && status === 'False') === true
}

const exists = async (cluster: Subject, name: string): Promise<boolean> =>
  (await cluster.request('GET', `/api/v1/nodes/${name}`)).code !== 404

export const nodeRows: readonly Row[] = [
  { fault: { action: 'shutdown', grace: '0=1s' }, aims: [nodes], isWell: runsOn },
  { fault: { action: 'terminate' }, aims: [nodes], isWell: exists, forMs: 15_000 },
  { fault: { action: 'exhaust' }, also: ['disk'], aims: [nodes], isWell: hasRoom, afterwards: cluster => cluster.advance(pressureLastsMs) }
]
