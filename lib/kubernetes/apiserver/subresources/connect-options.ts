// Builds the options object of a CONNECT request from its path and query. Admission sees the object before the target
// is looked up, and changes by a webhook take effect (apiserver, endpoints/handlers ConnectResource).

import type { Flow } from '../../../runtime/actor/index.js'
import { type ApiObject, errors, writeJson } from '../../object/index.js'
import { decide } from '../authorization/authorizer.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import { parseTarget, queryFlag } from '../request/request-info.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { Registry } from '../verbs/handler-dependencies.js'

type ConnectOptions = Record<string, unknown>

const streams = ['stdin', 'stdout', 'stderr', 'tty']

/** Runs admission and returns the request with any mutations applied. */
export function* admitConnection(
  registry: Registry,
  call: ResourceCall,
  incoming: IncomingRequest
): Flow<readonly [ResourceCall, IncomingRequest]> {
  if (call.query.get('dryRun') !== undefined) throw errors.badRequest('dryRun is not supported')
  const { kind = '' } = call.resource.kind.subresources.find(({ name }) => name === call.target.subresource) ?? {}
  const object = { kind, apiVersion: 'v1', ...optionsOf(call, incoming) }
  const originalJson = writeJson(object)
  yield* registry.admission.admitAndValidate({
    operation: 'CONNECT',
    call,
    object: object as ApiObject,
    old: undefined,
    dryRun: false
  })
  if (registry.gates.has('AuthorizePodWebsocketUpgradeCreatePermission')) yield* requireCreate(registry, call, incoming)
  if (writeJson(object) === originalJson) return [call, incoming]
  const url = urlOf(call, incoming, object)
  return [
    { ...call, query: parseTarget(incoming.method, url).query },
    { ...incoming, url }
  ]
}

/**
 * Requires the `create` permission. A WebSocket starts with a GET, but read permission must not give access to a pod's
 * containers.
 */
function* requireCreate(
  { authorization }: Registry,
  { user, target, resource }: ResourceCall,
  { historyRecord }: IncomingRequest
): Flow<void> {
  if (target.verb === 'create' || target.subresource === 'proxy') return
  const attributes = { ...target, verb: 'create' }
  const { decision, reason = '' } = yield* decide(authorization, user, attributes)
  if (decision === 'allow') return
  historyRecord?.recordDenial(attributes)
  throw errors.forbidden(resource.groupResource, target.name, reason)
}

function optionsOf({ target: { subresource, rest }, query }: ResourceCall, { url }: IncomingRequest): ConnectOptions {
  const options: ConnectOptions = {}
  if (subresource === 'proxy') {
    const path = (rest === '' ? '' : `/${rest}`) + (/^[^?]*\/(\?|$)/.test(url) ? '/' : '')
    return path === '' ? options : { path }
  }
  if (subresource === 'portforward') {
    const ports = query.all('ports').flatMap(text => text.split(',').map(Number))
    return ports.length === 0 ? options : { ports }
  }
  for (const name of streams) if (queryFlag(query, name)) options[name] = true
  if (query.get('container')) options.container = query.get('container')
  if (subresource === 'exec') options.command = query.all('command').length === 0 ? null : query.all('command')
  return options
}

function urlOf(
  { target }: ResourceCall,
  { url }: IncomingRequest,
  { kind: _kind, apiVersion: _version, ...options }: ConnectOptions
): string {
  const { namespace, resource, name, subresource } = target
  const prefix = `/api/v1/${namespace === '' ? '' : `namespaces/${namespace}/`}${resource}/${encodeURIComponent(name)}/${subresource}`
  const query = url.includes('?') ? url.slice(url.indexOf('?')) : ''
  if (subresource === 'proxy') return prefix + encodeURI(String(options.path ?? '').replace(/^(?=[^/])/, '/')) + query
  const pairs = Object.entries(options).flatMap(([name, option]) =>
    [option ?? []].flat().map(value => `${encodeURIComponent(name)}=${encodeURIComponent(String(value))}`)
  )
  return `${prefix}?${pairs.join('&')}`
}
