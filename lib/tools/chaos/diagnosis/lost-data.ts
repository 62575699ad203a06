// Decides whether a pod keeps a database's files in an emptyDir. A yes becomes a finding, so it needs a directory that a
// database is known to use. A cache does not count, and Redis is one unless it is told to persist its data.

import type { Container, PodSpec } from '../../../kubernetes/kinds/index.js'

type Mount = NonNullable<Container['volumeMounts']>[number]

const databaseNames =
  /mysql|mssql|postg|maria|percona|mongo|etcd|zookeeper|kafka|rabbitmq|elasticsearch|opensearch|solr|cassandra|scylla|clickhouse|cockroach|couch(db|base)|influxdb|timescale|neo4j|minio|(^|[ _-])(db|database)($|[ _-])/
/** These only talk to a database, although their names include its name. */
const clientNames = /exporter|operator|proxy|backup|client|admin|express|bouncer|dashboards|migrat|[ _-]ui\b/
const databasePorts = [1433, 1521, 2181, 2379, 3306, 5432, 5984, 7687, 9042, 26257, 27017]
const cacheNames = /redis|valkey|keydb/
/** Only a database writes to these. */
const databaseDirectory =
  /^\/(var\/lib|bitnami)\/(postgresql|pgsql|mysql|mariadb|mongo(db)?|etcd|zookeeper|kafka|rabbitmq|elasticsearch|cassandra|clickhouse|influxdb2?)(\/[\d.]+)?(\/(pg)?data|\/docker)*$|^\/(data\/db|var\/opt\/mssql)$/
const dataName = /(^|[/._-])(pg)?(data|datadir|db|storage)$/
const scratchName = /(^|[/._-])(te?mp|cache|scratch|run|logs?|shm|sockets?|certs?|tls|etc|conf(ig)?|backups?)($|[/._-])/

/** A container's name counts only if it is one word, because `php-redis` is a client. */
function namesOf({ name, image = '' }: Container): string {
  const program = image.replace(/[:@][^/]*$/, '').replace(/^.*\//, '')
  return name.includes('-') ? program : `${name} ${program}`
}

const commandLineOf = ({ command = [], args = [] }: Container): string => [...command, ...args].join(' ')
const pathOf = ({ mountPath }: Mount): string => mountPath.replace(/\/+$/, '')
const contains = (parent: string, path: string): boolean => `${path}/`.startsWith(`${parent}/`)

const isCache = (container: Container): boolean => cacheNames.test(namesOf(container)) && !clientNames.test(namesOf(container))

function isDatabase(container: Container): boolean {
  const names = namesOf(container)
  if (clientNames.test(names) || names.includes('cache')) return false
  if (isCache(container)) return /--appendonly[ =]"?yes|--save[ =]"?\d/.test(commandLineOf(container))
  return databaseNames.test(names) || container.ports?.some(({ containerPort }) => databasePorts.includes(containerPort)) === true
}

function configuredDirectory(container: Container): string | undefined {
  const variable = container.env?.find(({ name }) => /^PGDATA$|_DATA_?DIR$/.test(name))?.value
  return variable ?? /--(?:data-?dir|dbpath|dir)[ =](\/[^\s"']+)/.exec(commandLineOf(container))?.[1]
}

function isPersistent({ name }: Mount, { volumes }: PodSpec): boolean {
  const volume = volumes?.find(candidate => candidate.name === name)
  // The claim templates of a StatefulSet are not among the volumes of its template.
  return !['emptyDir', 'configMap', 'secret', 'projected', 'downwardAPI'].some(source => source in (volume ?? {}))
}

function dataMountOf(container: Container, spec: PodSpec): Mount | undefined {
  const mounts = (container.volumeMounts ?? []).filter(({ readOnly }) => readOnly !== true)
  const innermostFirst = mounts.toSorted((a, b) => pathOf(b).length - pathOf(a).length)
  const configured = isDatabase(container) ? configuredDirectory(container) : undefined
  if (configured !== undefined) return innermostFirst.find(mount => contains(pathOf(mount), configured))
  const known = innermostFirst.find(mount => databaseDirectory.test(pathOf(mount)))
  if (known !== undefined) return known
  if (!isDatabase(container) || mounts.some(mount => isPersistent(mount, spec))) return undefined
  return mounts.find(mount => (dataName.test(pathOf(mount)) || dataName.test(mount.name)) && !scratchName.test(pathOf(mount)))
}

/** Returns the mount of an emptyDir that holds a database's files. */
export function findVolatileData(spec: PodSpec): Mount | undefined {
  return spec.containers
    .flatMap(container => dataMountOf(container, spec) ?? [])
    .find(({ name }) => spec.volumes?.some(volume => volume.name === name && volume.emptyDir !== undefined))
}

/** Whether the pod looks like a store and has no lasting volume, although `findVolatileData` finds nothing. */
export function isTakenForCache(spec: PodSpec): boolean {
  if (findVolatileData(spec) !== undefined) return false
  return spec.containers.some(
    container => (isDatabase(container) || isCache(container)) && !container.volumeMounts?.some(mount => isPersistent(mount, spec))
  )
}
