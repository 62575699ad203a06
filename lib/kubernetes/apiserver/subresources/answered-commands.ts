// Serves pods/exec for a command whose output is predefined by a test or an annotation. The API server responds instead
// of the kubelet, so this also works on nodes without a kubelet server. The request passes authorization and admission
// as usual, but no command runs.

import { conclusionOf, httpPort, type WantedStreams } from '../../../io/http/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { answerTo, checkedAnswers, clusterAnswers, type ExecAnswer, execAnswersAnnotation } from '../../exec/index.js'
import type { Pod } from '../../kinds/index.js'
import { type ApiObject, controllerOf, errors } from '../../object/index.js'
import { readYaml } from '../../yaml/index.js'
import { coreObject } from '../remote/service-place.js'
import { flag, type Query } from '../request/request-info.js'
import { keyOf } from '../resources/catalogue.js'
import type { CacheReader } from '../storage/storage.js'

export interface AnsweredCommand {
  readonly answer: ExecAnswer
  readonly streams: Omit<WantedStreams, 'id'>
}

const ownersMax = 8 // The depth is limited because owner references may form a cycle.
const clientTimeoutMs = 35_000 // A client has 30 s to open its streams, and the same time to read the output.
const encoder = new TextEncoder()

/** Returns undefined if no output is defined for the command. Throws for a request that a kubelet would reject. */
export function answeredCommand(reader: CacheReader, pod: Pod, container: string, query: Query): AnsweredCommand | undefined {
  const answer = answerTo(answersFor(reader, pod), query.all('command'), container)
  if (answer === undefined) return undefined
  const { containerStatuses = [], initContainerStatuses = [], ephemeralContainerStatuses = [] } = pod.status ?? {}
  const status = [...containerStatuses, ...initContainerStatuses, ...ephemeralContainerStatuses].find(({ name }) => name === container)
  if (status?.state?.running === undefined) throw errors.internalError(`container not found (${JSON.stringify(container)})`)
  const tty = flag(query, 'tty')
  const streams = { stdin: flag(query, 'stdin'), stdout: flag(query, 'stdout'), stderr: flag(query, 'stderr') && !tty, tty }
  if (!streams.stdin && !streams.stdout && !streams.stderr) throw errors.badRequest('you must specify at least 1 of stdin, stdout, stderr')
  return { answer, streams }
}

export function* sayAnswer({ ctx }: CacheReader, id: number, { answer, streams }: AnsweredCommand): Flow<void> {
  const http = ctx.port(httpPort)
  // The client has already received an error, or has disconnected.
  if (!(yield* ask(http, clientTimeoutMs, 'converse', { id, ...streams })).ok) return
  for (const name of ['stdout', 'stderr'] as const) {
    const stream = streams.tty ? 'stdout' : name
    const text = answer[name] ?? ''
    if (text !== '' && streams[stream]) yield* ask(http, clientTimeoutMs, 'say', { id, stream, bytes: encoder.encode(text) })
  }
  ctx.tell(http, 'conclude', { id, ...conclusionOf(answer.exitCode ?? 0) })
}

/**
 * Collects the stubs of the pod, then of its owners, then of the cluster. Owners count because a user cannot annotate
 * the pods that an operator creates.
 */
function answersFor(reader: CacheReader, pod: Pod): readonly ExecAnswer[] {
  const answers: ExecAnswer[] = []
  let object: ApiObject | undefined = pod
  for (let count = 0; object !== undefined && count <= ownersMax; count++, object = ownerOf(reader, object)) {
    const place = `annotation ${execAnswersAnnotation} of ${object.kind} ${object.metadata.name}`
    answers.push(...read(object.metadata.annotations?.[execAnswersAnnotation], place))
  }
  const { namespace, name, key } = clusterAnswers
  const map = coreObject<ApiObject & { data?: Record<string, string> }>(reader, 'configmaps', namespace, name)
  return [...answers, ...read(map?.data?.[key], `key ${key} of ConfigMap ${namespace}/${name}`)]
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

function read(text: string | undefined, place: string): readonly ExecAnswer[] {
  try {
    return text === undefined ? [] : checkedAnswers(readYaml(text).value)
  } catch (error) {
    throw errors.badRequest(`${place}: ${(error as Error).message}`)
  }
}
