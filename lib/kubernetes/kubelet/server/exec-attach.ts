// The /exec and /attach routes, which connect a client to a command in a container (pkg/kubelet/server,
// cri/streaming/remotecommand).
//
// The kubelet sets up the session and reports how it ended. The stream data does not pass through the kubelet, because
// the runtime exchanges it directly with the I/O port that serves HTTP.

import { commandExitStatus } from '../../../io/http/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import type { PodWorker } from '../pods/worker.js'
import {
  errorResponse,
  type KubeletResponse,
  type KubeletRoute,
  type KubeletRouteDeps,
  type KubeletRouteRequest
} from './route-interface.js'

const openTimeoutMs = 35_000 // A client has 30 s to open its streams.

const sessionRoute = (name: 'exec' | 'attach'): KubeletRoute => ({
  name,
  methods: ['GET', 'POST'],
  *serve(deps, { request, rest, query }): Flow<KubeletResponse | undefined> {
    const { http } = deps
    const found = findContainer(deps, rest)
    if ('status' in found) return found
    const flag = (key: string): boolean => query.get(key)?.[0] === '1'
    const tty = flag('tty')
    const streams = { id: request.id, stdin: flag('input'), stdout: flag('output'), stderr: flag('error') && !tty, tty }
    if (!streams.stdin && !streams.stdout && !streams.stderr)
      return errorResponse(400, 'you must specify at least 1 of stdin, stdout, stderr')
    if (request.headers.upgrade === undefined) return errorResponse(400, 'Upgrade request required')
    const argv = query.get('command') ?? []
    const opened = yield* ask(http, openTimeoutMs, 'converse', streams)
    if (!opened.ok) return undefined // The client has already received an error or has disconnected.
    const { stdin, stdout, stderr } = streams
    const sessionOptions = {
      tty,
      stdin,
      stdout,
      stderr,
      with: { port: http, id: request.id },
      ...(name === 'exec' && { argv })
    }
    const outcome = yield* found.runtime.runSession(found.id, sessionOptions)
    // An attach session reports exit code 0, because the exit code of the container's main process appears in the pod's
    // status.
    const exit = !outcome.ok ? outcome.error.detail : name === 'attach' ? 0 : outcome.value.code
    deps.ctx.tell(http, 'conclude', { id: request.id, ...commandExitStatus(exit) })
    return undefined
  }
})

export const exec = sessionRoute('exec')
export const attach = sessionRoute('attach')

type RunningContainer = { readonly id: string } & Pick<PodWorker, 'runtime'>

/** Finds a running container from the path segments `NAMESPACE/POD[/UID]/CONTAINER`. */
function findContainer(
  { workers }: Pick<KubeletRouteDeps, 'workers'>,
  rest: KubeletRouteRequest['rest']
): RunningContainer | KubeletResponse {
  const container = rest.at(-1) ?? ''
  const worker = findPod({ workers }, rest.slice(0, -1))
  if ('status' in worker) return worker
  const run = worker.view(container)?.run
  if (run?.phase !== 'running') return errorResponse(500, `container not found ("${container}")`)
  return { id: run.id, runtime: worker.runtime }
}

export function findPod(
  { workers }: Pick<KubeletRouteDeps, 'workers'>,
  [namespace = '', pod = '', uid]: KubeletRouteRequest['rest']
): PodWorker | KubeletResponse {
  const worker = workers.find(namespace, pod)
  return worker === undefined || (uid !== undefined && worker.uid !== uid)
    ? errorResponse(404, 'pod does not exist')
    : worker
}
