// Reads the nodes, workloads and warnings of a running cluster through the API, like any client.

import { type Resource, resourcePath, resources } from '../../../lib/kubernetes/client/index.js'
import {
  type ClusterObservation,
  type ClusterStatus,
  type RunningPod,
  runningPodsOf
} from '../../../lib/kubernetes/health/index.js'
import type { TracedObject } from '../../../lib/runtime/trace/index.js'
import { ApiConnection, readAdminCredentials, toolHeaders } from '../../../lib/tools/chaos/runner/index.js'
import { componentsOf } from './problems.js'

const timeoutMs = 10_000
const confirmTimeoutMs = 2_000
const confirmedPodsMax = 100
const {
  nodes,
  pods,
  deployments,
  replicaSets,
  statefulSets,
  daemonSets,
  replicationControllers,
  jobs,
  cronJobs,
  events
} = resources
const kinds = [
  nodes,
  pods,
  deployments,
  replicaSets,
  statefulSets,
  daemonSets,
  replicationControllers,
  jobs,
  cronJobs,
  events
]

/** Reads the objects of a cluster, and reuses one connection for repeated reads. */
export class ObjectReader {
  /** The pods that had a running container before the last read, and that the API no longer has. */
  deletedPodUids: ReadonlySet<string> = new Set()
  #connection: ApiConnection | undefined

  /**
   * Never rejects. If the objects cannot be read, it resolves to an error message, which the caller reports as a
   * problem.
   */
  async read(status: ClusterStatus): Promise<ClusterObservation['objects']> {
    const isApiReady = status.actors.some(
      ({ actor, state, ready }) => actor === 'apiserver' && state === 'running' && ready === true
    )
    if (!isApiReady) return 'No apiserver is ready.'
    try {
      this.#connection ??= new ApiConnection(readAdminCredentials(status), 'HTTP/2')
      const lists = []
      // List sequentially, so that only the first request opens the connection and an unresponsive API costs only one
      // timeout.
      for (const resource of kinds) lists.push(await listObjects(this.#connection, resource))
      const objects = lists.flat()
      const listedUids = new Set(objects.map(({ object }) => object?.metadata.uid))
      const unlisted = runningPodsOf(componentsOf(status)).filter(({ uid }) => !listedUids.has(uid))
      this.deletedPodUids = await confirmDeleted(this.#connection, unlisted.slice(0, confirmedPodsMax))
      return objects
    } catch (error) {
      return (error as Error).message
    }
  }

  close(): void {
    this.#connection?.close()
  }
}

/** Asks for each pod with a consistent read, because a list from a stale cache also lacks the newest pods. */
async function confirmDeleted(connection: ApiConnection, candidates: readonly RunningPod[]): Promise<Set<string>> {
  const deletedUids = new Set<string>()
  async function confirm({ name, uid }: RunningPod): Promise<void> {
    const path = `/api/v1/namespaces/${name.replace('/', '/pods/')}`
    const response = await connection.request({ method: 'GET', path, headers: toolHeaders }, confirmTimeoutMs)
    const isDeleted = response.ok ? (response.value as TracedObject).metadata.uid !== uid : response.error.code === 404
    if (isDeleted) deletedUids.add(uid)
  }
  await Promise.all(candidates.map(confirm))
  return deletedUids
}

async function listObjects(
  connection: ApiConnection,
  resource: Resource
): Promise<Exclude<ClusterObservation['objects'], string>> {
  // Version 0 is served from the watch cache, which needs no quorum.
  const path = `${resourcePath(resource)}?resourceVersion=0${resource === events ? '&fieldSelector=type%3DWarning' : ''}`
  const response = await connection.request({ method: 'GET', path, headers: toolHeaders }, timeoutMs)
  if (!response.ok && response.error.code === 404) return [] // The resource's API group is disabled.
  if (!response.ok) throw new Error(`The API failed to list ${resource.plural}: ${response.error.message}`)
  return (response.value as { readonly items: readonly TracedObject[] }).items.map(item => {
    const key = [resource.plural, item.metadata.namespace, item.metadata.name].filter(Boolean).join('/')
    return { key, object: { ...item, kind: resource.kind }, atUs: 0 }
  })
}
