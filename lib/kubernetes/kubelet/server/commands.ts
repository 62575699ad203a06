// The /exec and /attach routes, which connect a client to a command in a container (pkg/kubelet/server,
// cri/streaming/remotecommand).
//
// The kubelet sets up the session and reports how it ended. The stream data does not pass through the kubelet, because
// the container's shell uses the HTTP port directly.

import { conclusionOf } from '../../../io/http/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import type { PodWorker } from '../pods/worker.js'
import { type Asked, type KubeletAnswer, type KubeletSurroundings, type Route, refused } from './route.js'

const openTimeoutMs = 35_000 // A client has 30 s to open its streams.

const converse = (name: 'exec' | 'attach'): Route => ({
  name,
  methods: ['GET', 'POST'],
  *serve(surroundings, { request, rest, query }): Flow<KubeletAnswer | undefined> {
    const { http } = surroundings
    const found = findContainer(surroundings, rest)
    if ('status' in found) return found
    const flag = (key: string): boolean => query.get(key)?.[0] === '1'
    const tty = flag('tty')
    const wanted = { id: request.id, stdin: flag('input'), stdout: flag('output'), stderr: flag('error') && !tty, tty }
    if (!wanted.stdin && !wanted.stdout && !wanted.stderr) return refused(400, 'you must specify at least 1 of stdin, stdout, stderr')
    if (request.headers.upgrade === undefined) return refused(400, 'Upgrade request required')
    const argv = query.get('command') ?? []
    const begun = yield* ask(http, openTimeoutMs, 'converse', wanted)
    if (!begun.ok) return undefined // The client has already received an error or has disconnected.
    const { stdin, stdout, stderr } = wanted
    const how = { tty, stdin, stdout, stderr, with: { port: http, id: request.id }, ...(name === 'exec' && { argv }) }
    const ended = yield* found.runtime.converse(found.id, how)
    // An attach session reports exit code 0, because the exit code of the container's main process appears in the pod's status.
    const end = !ended.ok ? ended.error.detail : name === 'attach' ? 0 : ended.value.code
    surroundings.ctx.tell(http, 'conclude', { id: request.id, ...conclusionOf(end) })
    return undefined
  }
})

export const exec = converse('exec')
export const attach = converse('attach')

type Found = { readonly id: string } & Pick<PodWorker, 'runtime'>

/** Finds a running container from the path segments `NAMESPACE/POD[/UID]/CONTAINER`. */
function findContainer({ workers }: Pick<KubeletSurroundings, 'workers'>, rest: Asked['rest']): Found | KubeletAnswer {
  const container = rest.at(-1) ?? ''
  const worker = findPod({ workers }, rest.slice(0, -1))
  if ('status' in worker) return worker
  const run = worker.view(container)?.run
  if (run?.phase !== 'running') return refused(500, `container not found ("${container}")`)
  return { id: run.id, runtime: worker.runtime }
}

export function findPod(
  { workers }: Pick<KubeletSurroundings, 'workers'>,
  [namespace = '', pod = '', uid]: Asked['rest']
): PodWorker | KubeletAnswer {
  const worker = workers.find(namespace, pod)
  return worker === undefined || (uid !== undefined && worker.uid !== uid) ? refused(404, 'pod does not exist') : worker
}
