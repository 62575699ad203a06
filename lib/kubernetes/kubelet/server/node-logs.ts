// NodeLogs: /logs: what a node keeps in /var/log: the logs of its containers, by the names and in the form that container runtimes give them.
//
// They are listed when somebody looks: no file is written for it. What pods write there by a hostPath is not among them.

import type { Pod } from '../../kinds/index.js'
import { type ContainerView, containersOf } from '../container-view.js'
import { sendLog } from './pod-routes.js'
import { type Route, refused } from './route.js'

/** A pod, and what its kubelet knows of its containers. */
interface Logged {
  readonly pod: Pod
  view(container: string): ContainerView | undefined
}

const directories = ['containers/', 'pods/'] // There whatever runs.
const idPrefix = 'kabuki://'

/** The path of each file below /var/log, and the run of a container whose log it is. */
export function logFiles(pods: Iterable<Logged>): ReadonlyMap<string, string> {
  const files = new Map<string, string>()
  for (const logged of pods) {
    const { pod } = logged
    const { namespace = '', name = '', uid = '' } = pod.metadata
    for (const container of containersOf(pod)) {
      const { run, last } = logged.view(container.name) ?? {}
      for (const { id, attempt } of [last, run].flatMap(one => one ?? [])) {
        files.set(`pods/${namespace}_${name}_${uid}/${container.name}/${attempt}.log`, id)
        files.set(`containers/${name}_${namespace}_${container.name}-${id.slice(idPrefix.length)}.log`, id)
      }
    }
  }
  return files
}

/** What is in a directory, whose path is empty or ends in a slash. Undefined: there is none. */
export function namesIn(files: ReadonlyMap<string, string>, directory: string): readonly string[] | undefined {
  const below = [...directories, ...files.keys()].filter(path => path.startsWith(directory))
  if (below.length === 0) return undefined
  const names = below.map(path => /^[^/]*\/?/.exec(path.slice(directory.length))?.[0] ?? '')
  return [...new Set(names)].filter(name => name !== '').sort()
}

/** As Go's file server writes it. The names of pods and containers need no escaping. */
const pageOf = (names: readonly string[]): string =>
  `<!doctype html>\n<meta name="viewport" content="width=device-width">\n<pre>\n${names.map(name => `<a href="${name}">${name}</a>\n`).join('')}</pre>\n`

export const logs: Route = {
  name: 'logs',
  methods: ['GET'],
  serve(surroundings, { request, rest }) {
    const { workers, runtimes } = surroundings
    const runtime = runtimes.usual // All runtimes of a node give their containers addresses of one form.
    const files = logFiles(runtime.openLog === undefined ? [] : workers.values())
    const path = rest.join('/')
    const run = files.get(path)
    const log = run === undefined ? undefined : runtime.openLog?.(run, { asFile: true })
    if (log !== undefined) return sendLog(surroundings, request.id, log)
    const names = namesIn(files, path === '' ? '' : `${path}/`)
    if (names === undefined) return refused(404, '404 page not found\n')
    // Its links lead on from the directory itself.
    if (!/^[^?]*\/(\?|$)/.test(request.path)) return { status: 301, headers: { location: `${rest.at(-1) ?? 'logs'}/` }, body: '' }
    return { status: 200, type: 'text/html; charset=utf-8', body: pageOf(names) }
  }
}
