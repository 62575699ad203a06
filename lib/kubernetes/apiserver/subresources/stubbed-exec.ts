// Serves pods/exec for a command whose output is predefined by a test or an annotation. The API server responds instead
// of the kubelet, so this also works on nodes without a kubelet server. The request passes authorization and admission
// as usual, but no command runs.

import { commandExitStatus, httpPort, type RequestedStreams } from '../../../io/http/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import {
  type ExecAnswer,
  execAnswersAnnotation,
  execAnswersConfigMap,
  findExecAnswer,
  validateExecAnswers
} from '../../exec/index.js'
import type { Pod } from '../../kinds/index.js'
import { type ApiObject, controllerOf, errors } from '../../object/index.js'
import { readYaml } from '../../yaml/index.js'
import { getCachedCoreObject } from '../remote/service-endpoints.js'
import { type Query, queryFlag } from '../request/request-info.js'
import { keyOf } from '../resources/catalogue.js'
import type { CacheReader } from '../storage/storage-dependencies.js'

export interface StubbedExec {
  readonly answer: ExecAnswer
  readonly streams: Omit<RequestedStreams, 'id'>
}

const ownerDepthMax = 8 // The depth is limited because owner references may form a cycle.
const clientTimeoutMs = 35_000 // A client has 30 s to open its streams, and the same time to read the output.
const encoder = new TextEncoder()

/** Returns undefined if no output is defined for the command. Throws for a request that a kubelet would reject. */
export function findStubbedExec(
  reader: CacheReader,
  pod: Pod,
  container: string,
  query: Query
): StubbedExec | undefined {
  const stub = findExecAnswer(execStubsFor(reader, pod), query.all('command'), container)
  if (stub === undefined) return undefined
  const { containerStatuses = [], initContainerStatuses = [], ephemeralContainerStatuses = [] } = pod.status ?? {}
  const status = [...containerStatuses, ...initContainerStatuses, ...ephemeralContainerStatuses].find(
    ({ name }) => name === container
  )
  if (status?.state?.running === undefined)
    throw errors.internalError(`container not found (${JSON.stringify(container)})`)
  const tty = queryFlag(query, 'tty')
  const streams = {
    stdin: queryFlag(query, 'stdin'),
    stdout: queryFlag(query, 'stdout'),
    stderr: queryFlag(query, 'stderr') && !tty,
    tty
  }
  if (!streams.stdin && !streams.stdout && !streams.stderr)
    throw errors.badRequest('you must specify at least 1 of stdin, stdout, stderr')
  return { answer: stub, streams }
}

export function* sendStubbedOutput(
  { ctx }: CacheReader,
  id: number,
  { answer: stub, streams }: StubbedExec
): Flow<void> {
  const http = ctx.port(httpPort)
  // If the streams cannot be opened, the client has already received an error or has disconnected.
  if (!(yield* ask(http, clientTimeoutMs, 'converse', { id, ...streams })).ok) return
  for (const name of ['stdout', 'stderr'] as const) {
    const stream = streams.tty ? 'stdout' : name
    const text = stub[name] ?? ''
    if (text !== '' && streams[stream])
      yield* ask(http, clientTimeoutMs, 'say', { id, stream, bytes: encoder.encode(text) })
  }
  ctx.tell(http, 'conclude', { id, ...commandExitStatus(stub.exitCode ?? 0) })
}

/**
 * Collects the stubs of the pod, then of its owners, then of the cluster. Owners count because a user cannot annotate
 * the pods that an operator creates.
 */
function execStubsFor(reader: CacheReader, pod: Pod): readonly ExecAnswer[] {
  const stubs: ExecAnswer[] = []
  let object: ApiObject | undefined = pod
  for (let count = 0; object !== undefined && count <= ownerDepthMax; count++, object = ownerOf(reader, object)) {
    const source = `annotation ${execAnswersAnnotation} of ${object.kind} ${object.metadata.name}`
    stubs.push(...parseStubs(object.metadata.annotations?.[execAnswersAnnotation], source))
  }
  const { namespace, name, key } = execAnswersConfigMap
  const map = getCachedCoreObject<ApiObject & { data?: Record<string, string> }>(reader, 'configmaps', namespace, name)
  return [...stubs, ...parseStubs(map?.data?.[key], `key ${key} of ConfigMap ${namespace}/${name}`)]
}

/** Returns the object's controller, or else its first owner. */
function ownerOf({ catalogue, cache }: CacheReader, object: ApiObject): ApiObject | undefined {
  const owner = controllerOf(object) ?? object.metadata.ownerReferences?.[0]
  const resource = owner && catalogue.ofKind(owner.apiVersion, owner.kind)
  if (owner === undefined || resource === undefined) return undefined
  const found = cache
    .cacherOf(resource.stored)
    .get(keyOf(resource, object.metadata.namespace ?? '', owner.name))
    ?.object()
  return found?.metadata.uid === owner.uid ? found : undefined
}

function parseStubs(text: string | undefined, source: string): readonly ExecAnswer[] {
  try {
    return text === undefined ? [] : validateExecAnswers(readYaml(text).value)
  } catch (error) {
    throw errors.badRequest(`${source}: ${(error as Error).message}`)
  }
}
