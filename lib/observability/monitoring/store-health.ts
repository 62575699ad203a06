// Serves a store member's `/health`, `/livez` and `/readyz`, with the checks of etcd's server/etcdserver/api/etcdhttp.

import type { Flow } from '../../runtime/actor/index.js'
import type { StoreStatus } from '../../store/member/index.js'
import { type EndpointResponse, jsonResponse, parseTarget } from './endpoint.js'
import { formatEtcdHealth, type HealthChecks, serveHealthChecks } from './health-checks.js'

export interface CheckedMember {
  /** This is undefined while the member recovers. */
  readonly status: Pick<StoreStatus, 'leader' | 'isLearner' | 'alarms'> | undefined
  /** Performs a linearizable read. Returns the reason why it failed, if it did. */
  read(): Flow<string | undefined>
}

const recovering = 'the member is recovering'

export function serveStoreHealth(member: CheckedMember, target: string): Flow<EndpointResponse> {
  const { path, valuesOf } = parseTarget(target)
  if (path === '/health')
    return serveLegacyHealth(member, valuesOf('exclude'), valuesOf('serializable').includes('true'))
  const { status, read } = member
  const serializableRead = (): string | undefined => (status === undefined ? recovering : undefined)
  const checks: HealthChecks = {
    livez: { serializable_read: serializableRead },
    readyz: {
      data_corruption: () => (alarmsOf(member).includes('CORRUPT') ? 'alarm activated: CORRUPT' : undefined),
      serializable_read: serializableRead,
      linearizable_read: read,
      non_learner: () => (status?.isLearner === true ? 'not supported for learner' : undefined)
    }
  }
  return serveHealthChecks(checks, target, formatEtcdHealth)
}

const alarmsOf = ({ status }: CheckedMember): string[] => (status?.alarms ?? []).map(({ alarm }) => alarm.toUpperCase())

function* serveLegacyHealth(
  member: CheckedMember,
  excludedAlarms: readonly string[],
  isSerializable: boolean
): Flow<EndpointResponse> {
  const unhealthy = (reason: string): EndpointResponse => jsonResponse(503, { health: 'false', reason })
  const alarm = alarmsOf(member).find(name => !excludedAlarms.includes(name))
  if (alarm !== undefined) return unhealthy(`ALARM ${alarm}`)
  if (member.status === undefined) return unhealthy(`RANGE ERROR:${recovering}`)
  if (!isSerializable && member.status.leader === null) return unhealthy('RAFT NO LEADER')
  const failure = isSerializable ? undefined : yield* member.read()
  return failure === undefined ? jsonResponse(200, { health: 'true', reason: '' }) : unhealthy(`RANGE ERROR:${failure}`)
}
