// Evaluates the `$name` variables of an nginx configuration for a request.

import type { HttpRequest } from '../../../io/http/index.js'
import { formatTime } from '../../../kubernetes/object/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { ProgramContext } from '../stand-in-program-interface.js'
import { queryOf } from '../web/request-path.js'
import { configError } from './config-parser.js'
import { evaluateMap, type VariableMap } from './maps.js'

/** The state of one request while the server handles it. */
export interface RequestContext {
  readonly process: ProgramContext
  request: HttpRequest // The current request. A `rewrite` directive replaces it with a copy that has the new path.
  readonly originalPath: string // The path as the client sent it.
  readonly isSecure: boolean // True if the request arrived over TLS.
  readonly variables: Map<string, string> // The variables that `set` directives have assigned.
  readonly maps: ReadonlyMap<string, VariableMap>
  isRewritten: boolean
  readonly serverName: string
  uri: string // The normalized request path. Rewrites, `try_files` and internal redirects change it.
  root: string
  /** The number of earlier requests, which is used to choose an upstream server round-robin. */
  readonly requestCount: number
}

const builtInVariables: Readonly<Record<string, (context: RequestContext) => string>> = {
  uri: ({ uri }) => uri,
  document_uri: ({ uri }) => uri,
  request_uri: ({ originalPath }) => originalPath,
  request_method: ({ request }) => request.method,
  args: ({ request }) => queryOf(request.path),
  query_string: ({ request }) => queryOf(request.path),
  is_args: ({ request }) => (queryOf(request.path) === '' ? '' : '?'),
  host: context => hostOf(context.request) || context.serverName,
  hostname: ({ process }) => process.pod.hostname,
  server_name: ({ serverName }) => serverName,
  server_port: ({ request }) => String(request.localPort ?? 80),
  server_addr: ({ process }) => process.pod.ip,
  server_protocol: () => 'HTTP/1.1',
  scheme: ({ isSecure }) => (isSecure ? 'https' : 'http'),
  https: ({ isSecure }) => (isSecure ? 'on' : ''),
  remote_addr: ({ request }) => request.remoteAddress,
  remote_user: () => '',
  document_root: ({ root }) => root,
  request_filename: ({ root, uri }) => root + uri,
  proxy_host: ({ request }) => request.headers.host ?? '',
  proxy_add_x_forwarded_for: ({ request }) =>
    [request.headers['x-forwarded-for'], request.remoteAddress].filter(Boolean).join(', '),
  content_type: ({ request }) => request.headers['content-type'] ?? '',
  time_iso8601: ({ process }) => formatTime(process.nowMs).replace('Z', '+00:00'),
  msec: ({ process }) => (process.nowMs / 1000).toFixed(3)
}

const variablePattern = /\$(?:\{(\w+)\}|(\w+))/g

export const hostOf = ({ headers }: HttpRequest): string => (headers.host ?? '').replace(/:\d+$/, '').toLowerCase()

/**
 * Rejects unknown variables, as nginx does at startup. `userVariables` lists the variables that the configuration
 * defines.
 */
export function checkVariables(text: string, at: string, userVariables: ReadonlySet<string>): void {
  for (const [, braced, bare] of text.matchAll(variablePattern)) {
    const name = braced ?? bare ?? ''
    if (!Object.hasOwn(builtInVariables, name) && !userVariables.has(name) && !/^(http_|arg_|\d$)/.test(name))
      throw configError(`unknown "${name}" variable`, at)
  }
}

/** Substitutes the variables in a text. `groups` holds the regular expression's captures, starting with `$1`. */
export function expandVariables(
  text: string,
  context: RequestContext,
  groups: readonly (string | undefined)[] = []
): string {
  return text.replace(variablePattern, (_, braced: string | undefined, bare: string | undefined) => {
    const name = braced ?? bare ?? ''
    if (/^\d$/.test(name)) return groups[Number(name) - 1] ?? ''
    if (name.startsWith('http_'))
      return getOwn(context.request.headers, name.slice('http_'.length).replaceAll('_', '-')) ?? ''
    if (name.startsWith('arg_')) return argumentOf(context.request, name.slice('arg_'.length))
    const map = context.maps.get(name)
    if (map !== undefined) return expandVariables(evaluateMap(map, expandVariables(map.source, context)), context)
    return context.variables.get(name) ?? getOwn(builtInVariables, name)?.(context) ?? ''
  })
}

function argumentOf({ path }: HttpRequest, name: string): string {
  for (const pair of queryOf(path).split('&')) {
    const at = pair.indexOf('=')
    if (at > 0 && pair.slice(0, at) === name) return pair.slice(at + 1)
  }
  return ''
}
