// Decides whether a second copy of a program could do harm. The answer is a guess, so it leans towards yes: a wrong yes
// only withholds advice.

import type { Container, PodSpec } from '../../../kubernetes/kinds/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'

const configurationSources = ['configMap', 'secret', 'projected', 'downwardAPI', 'image']
const scratchPath = /(^|[/._-])(te?mp|cache|run|logs?|shm|certs?|tls|etc|conf(ig)?)($|[/._-])/
/** The default ports of databases, queues and caches. Without a volume, their data is in the container. */
const dataPorts = [
  1433, 1521, 1883, 2181, 2379, 3306, 4222, 5432, 5672, 5984, 6379, 7687, 8086, 8123, 8983, 9042, 9092, 9200, 11211,
  26257, 27017
]
const dataNames =
  /sql|postg|maria|mongo|redis|valkey|memcache|etcd|zookeeper|kafka|rabbit|nats|mq|queue|broker|elastic|search|solr|cassandra|clickhouse|minio|prometheus|pushgateway|alertmanager|grafana|jaeger|zipkin|vault|consul|\bdex\b|registry|db\b|database|cache/

export function mayHoldData({ containers, volumes }: PodSpec): boolean {
  const isDataMount = ({ name, mountPath, readOnly }: NonNullable<Container['volumeMounts']>[number]): boolean => {
    const volume = volumes?.find(candidate => candidate.name === name)
    if (readOnly === true || configurationSources.some(source => source in (volume ?? {}))) return false
    return volume?.emptyDir === undefined || !scratchPath.test(mountPath)
  }
  return containers.some(
    ({ name, image = '', ports, volumeMounts }) =>
      dataNames.test(`${name} ${image.replace(/^.*\/|[:@].*/g, '')}`) ||
      ports?.some(({ containerPort }) => dataPorts.includes(containerPort)) ||
      volumeMounts?.some(isDataMount)
  )
}

/**
 * `workload` is the controller of a pod with that spec. Returns a sentence about the risk, or undefined if none is
 * visible.
 */
export function secondCopyRisk(
  spec: PodSpec,
  workload: Pick<TracedObject, 'kind'> & { readonly spec?: TracedObject['spec'] }
): string | undefined {
  if (workload.kind === 'StatefulSet' || mayHoldData(spec))
    return 'It may hold data, so a second copy needs the replication of its own software.'
  const { replicas = 1, strategy } = workload.spec ?? {}
  const avoidsOverlap = strategy?.type === 'Recreate' || Number.parseInt(strategy?.rollingUpdate?.maxSurge, 10) === 0
  return replicas === 1 && avoidsOverlap
    ? 'Its strategy never runs two copies at once, so the program may not tolerate them.'
    : undefined
}
