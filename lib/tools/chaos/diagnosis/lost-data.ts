// Guesses whether a pod keeps a database's files in an emptyDir, or in no volume. A yes becomes a finding, so it needs
// the image, port or directory of a database. A cache does not count, and Redis is one unless it is told to persist.

import type { Container, PodSpec } from '../../../kubernetes/kinds/index.js'

type Mount = NonNullable<Container['volumeMounts']>[number]

/** The name must end with that of the database, because `mysql-backup` and `postgrest` only talk to one. */
const databaseNames =
  /(^|[_-])(mysql|mssql|postgres(ql)?|postgis|maria|percona|mongo|etcd|zookeeper|kafka|rabbitmq|elasticsearch|opensearch|solr|cassandra|scylla|clickhouse|cockroach|couch(base)?|influx|timescale|neo4j|minio)(db)?(-(server|community|ha|repmgr|galera|cluster))*[\d.-]*$/
const databasePorts = [1433, 1521, 2181, 2379, 3306, 5432, 5984, 7687, 9042, 26257, 27017]
const cacheNames = /^(redis|valkey|keydb)(-(stack|server|cluster))*$/
/** Only a database writes to these. */
const databaseDirectory =
  /^\/(var\/lib|bitnami)\/(postgresql|pgsql|mysql|mariadb|mongo(db)?|etcd|zookeeper|kafka|rabbitmq|elasticsearch|cassandra|clickhouse|influxdb2?)(\/[\d.]+)?(\/(pg)?data|\/docker)*$|^\/(data\/db|var\/opt\/mssql)$/
const dataName = /(^|[/._-])(pg)?(data|datadir|db|storage)$/
const scratchName = /(^|[/._-])(te?mp|cache|scratch|run|logs?|shm|sockets?|certs?|tls|etc|conf(ig)?|backups?)($|[/._-])/

const programOf = ({ image = '' }: Container): string => image.replace(/[:@][^/]*$/, '').replace(/^.*\//, '')
const commandLineOf = ({ command = [], args = [] }: Container): string => [...command, ...args].join(' ')
const pathOf = ({ mountPath }: Mount): string => mountPath.replace(/\/+$/, '')
const contains = (parent: string, path: string): boolean => `${path}/`.startsWith(`${parent}/`)

const isCache = (container: Container): boolean => cacheNames.test(programOf(container))
const hasDatabasePort = ({ ports = [] }: Container): boolean =>
  ports.some(({ containerPort }) => databasePorts.includes(containerPort))

function hasDatabaseImage(container: Container): boolean {
  if (isCache(container)) return /--appendonly[ =]"?yes|--save[ =]"?\d/.test(commandLineOf(container))
  return databaseNames.test(programOf(container))
}

const isDatabase = (container: Container): boolean =>
  hasDatabaseImage(container) ||
  hasDatabasePort(container) ||
  /(^|[_-])(db|database)$/.test(programOf(container)) ||
  container.name === 'db'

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
  return mounts.find(
    mount => (dataName.test(pathOf(mount)) || dataName.test(mount.name)) && !scratchName.test(pathOf(mount))
  )
}

const hasLastingVolume = ({ volumeMounts = [] }: Container, spec: PodSpec): boolean =>
  volumeMounts.some(mount => isPersistent(mount, spec))

/** A proxy has the port of a database, and a client has its image with another command. Neither has its files. */
function runsDatabase(container: Container): boolean {
  const hasOwnCommand = container.command !== undefined || /^(sleep|tail|(ba)?sh)\b/.test(commandLineOf(container))
  return hasDatabaseImage(container) && (!hasOwnCommand || container.ports !== undefined)
}

/** Says where a database keeps files that do not outlive its pod. Returns undefined if there are none. */
export function findVolatileData(spec: PodSpec): string | undefined {
  for (const container of spec.containers) {
    const mount = dataMountOf(container, spec)
    const volume = spec.volumes?.find(({ name }) => name === mount?.name)
    if (volume?.emptyDir !== undefined) return `the emptyDir "${volume.name}" is mounted at ${mount?.mountPath}`
    if (runsDatabase(container) && !hasLastingVolume(container, spec))
      return `the container ${container.name} has no volume for its data`
  }
  return undefined
}

/** Whether the pod looks like a store and has no lasting volume, although `findVolatileData` finds nothing. */
export const isTakenForCache = (spec: PodSpec): boolean =>
  findVolatileData(spec) === undefined &&
  spec.containers.some(each => (isDatabase(each) || isCache(each)) && !hasLastingVolume(each, spec))
