// The /logs route serves a node's /var/log. It contains the container logs, with the names and format that container
// runtimes use.
//
// The listing is generated on request, and no files are written for it. Files that pods write to /var/log through a
// hostPath are not included.

import type { Pod } from '../../kinds/index.js'
import { type ContainerView, containersOf } from '../container-state-snapshot.js'
import { sendLog } from './pod-routes.js'
import { errorResponse, type KubeletRoute } from './route-interface.js'

/** A pod together with the kubelet's view of its containers. */
interface PodWithViews {
  readonly pod: Pod
  view(container: string): ContainerView | undefined
}

const directories = ['containers/', 'pods/'] // These directories exist even if no pod is running.
const idPrefix = 'kabuki://'

/** Maps the path of each log file below /var/log to the ID of its container run. */
export function logFiles(pods: Iterable<PodWithViews>): ReadonlyMap<string, string> {
  const files = new Map<string, string>()
  for (const worker of pods) {
    const { pod } = worker
    const { namespace = '', name = '', uid = '' } = pod.metadata
    for (const container of containersOf(pod)) {
      const { run, previousRun } = worker.view(container.name) ?? {}
      for (const { id, attempt } of [previousRun, run].flatMap(containerRun => containerRun ?? [])) {
        files.set(`pods/${namespace}_${name}_${uid}/${container.name}/${attempt}.log`, id)
        files.set(`containers/${name}_${namespace}_${container.name}-${id.slice(idPrefix.length)}.log`, id)
      }
    }
  }
  return files
}

/** Lists a directory, whose path must be empty or end in a slash. Returns undefined if it does not exist. */
export function listDirectory(files: ReadonlyMap<string, string>, directory: string): readonly string[] | undefined {
  const below = [...directories, ...files.keys()].filter(path => path.startsWith(directory))
  if (below.length === 0) return undefined
  const names = below.map(path => /^[^/]*\/?/.exec(path.slice(directory.length))?.[0] ?? '')
  return [...new Set(names)].filter(name => name !== '').sort()
}

/** Renders a directory listing like Go's file server. The names of pods and containers need no escaping. */
const renderListing = (names: readonly string[]): string =>
  `<!doctype html>\n<meta name="viewport" content="width=device-width">\n<pre>\n${names.map(name => `<a href="${name}">${name}</a>\n`).join('')}</pre>\n`

export const logs: KubeletRoute = {
  name: 'logs',
  methods: ['GET'],
  serve(deps, { request, rest }) {
    const { workers, runtimes } = deps
    // Any runtime can open the log, because all runtimes of a node address their containers in the same way.
    const runtime = runtimes.defaultRuntime
    const files = logFiles(runtime.openLog === undefined ? [] : workers.values())
    const path = rest.join('/')
    const run = files.get(path)
    const log = run === undefined ? undefined : runtime.openLog?.(run, { asFile: true })
    if (log !== undefined) return sendLog(deps, request.id, log)
    const names = listDirectory(files, path === '' ? '' : `${path}/`)
    if (names === undefined) return errorResponse(404, '404 page not found\n')
    // The links in a listing are relative, so a directory's URL must end in a slash.
    if (!/^[^?]*\/(\?|$)/.test(request.path))
      return { status: 301, headers: { location: `${rest.at(-1) ?? 'logs'}/` }, body: '' }
    return { status: 200, type: 'text/html; charset=utf-8', body: renderListing(names) }
  }
}
