// Lists and serves the virtual resources, which are not backed by the store. A POST runs a review or a command, and a
// GET returns data that another component holds. To add a virtual resource, add an entry to `virtualResources`.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Gates } from '../../gates/index.js'
import { ownGroup, ownNames, ownVersion } from '../../names/index.js'
import { errors } from '../../object/index.js'
import type { RequestAuthenticator } from '../authentication/request-authenticator.js'
import type { Authenticating } from '../authentication/token-authenticator.js'
import type { User } from '../authentication/user.js'
import type { Reply } from '../request/call.js'
import { decodeObject, type Expected, fieldValidationOf } from '../request/decoding.js'
import type { Incoming } from '../request/incoming.js'
import { isShapedOnly, jsonType } from '../request/negotiation.js'
import { jsonReply } from '../request/presentation.js'
import type { Query, RequestTarget, ResourceRequest } from '../request/request-info.js'
import type { Scraping } from './foreign-usage.js'
import { type OwnContext, ownCallOf } from './own/asking.js'
import { answerOwn } from './own/verbs.js'
import { nodeMetrics, podMetrics } from './resource-metrics.js'
import { reviewAccess, reviewLocalSubject, reviewRules, reviewSelf, reviewSubject, reviewToken } from './reviews.js'

export interface VirtualContext extends Scraping, OwnContext {
  readonly resources: readonly VirtualResource[]
  readonly authentication: Authenticating
  readonly authenticator: RequestAuthenticator
}

export interface VirtualResource {
  readonly group: string
  readonly version: string
  readonly kind: string
  readonly plural: string
  readonly singular: string
  readonly namespaced: boolean
  readonly serve:
    | { readonly answer: Answer }
    /** Serves get and list requests. */
    | { readonly read: (context: VirtualContext, target: ResourceRequest, query: Query) => Flow<object> }
    /** Serves actors or faults, which the main thread holds, with the listed verbs. */
    | { readonly verbs: readonly string[] }
    /** Returns the path to which the request is forwarded. */
    | { readonly forward: (target: RequestTarget, incoming: Incoming) => string }
}

/** Computes the response object from the posted object. It returns a flow if it needs to wait. */
export type Answer = (context: VirtualContext, user: User, object: never, target: ResourceRequest) => object | Flow<object>

const virtual = (group: string, kind: string, answer: Answer, namespaced = false): VirtualResource => ({
  group,
  version: 'v1',
  kind,
  plural: `${kind.toLowerCase()}s`,
  singular: kind.toLowerCase(),
  namespaced,
  serve: { answer }
})

/** Defines a metrics resource. As in metrics-server, it is named after the resource that it measures (`nodes` or `pods`). */
const usage = (kind: string, plural: string, namespaced: boolean, read: typeof nodeMetrics): VirtualResource => ({
  group: 'metrics.k8s.io',
  version: 'v1beta1',
  kind,
  plural,
  singular: '',
  namespaced,
  serve: { read }
})

export const verbsOf = ({ serve }: VirtualResource): readonly string[] =>
  'verbs' in serve ? serve.verbs : 'read' in serve ? ['get', 'list'] : ['create']

export const virtualResources: readonly VirtualResource[] = [
  { group: '', version: 'v1', kind: 'Binding', plural: 'bindings', singular: 'binding', namespaced: true, serve: { forward: boundPod } },
  virtual('authentication.k8s.io', 'SelfSubjectReview', reviewSelf),
  virtual('authentication.k8s.io', 'TokenReview', reviewToken),
  virtual('authorization.k8s.io', 'LocalSubjectAccessReview', reviewLocalSubject, true),
  virtual('authorization.k8s.io', 'SelfSubjectAccessReview', reviewAccess),
  virtual('authorization.k8s.io', 'SelfSubjectRulesReview', reviewRules),
  virtual('authorization.k8s.io', 'SubjectAccessReview', reviewSubject)
]

const usages = [usage('NodeMetrics', 'nodes', false, nodeMetrics), usage('PodMetrics', 'pods', true, podMetrics)]

const own = Object.entries(ownNames).map(
  ([plural, { kind, verbs }]): VirtualResource => ({
    group: ownGroup,
    version: ownVersion,
    kind,
    plural,
    singular: kind.toLowerCase(),
    namespaced: false,
    serve: { verbs }
  })
)

/**
 * A plain API server omits the metrics API, because upstream serves it from an add-on. Actors and faults are served
 * only if there is a main thread to query.
 */
export const virtualsOf = (isPlain: boolean, hasMain: boolean, gates: Gates): readonly VirtualResource[] => [
  ...virtualResources,
  ...(isPlain || !gates.has('ResourceMetricsV1') ? [] : usages.map(one => ({ ...one, version: 'v1' }))),
  ...(isPlain ? [] : usages),
  ...(hasMain ? own : [])
]

export function virtualOf({ resources }: VirtualContext, { resource }: RequestTarget): VirtualResource | undefined {
  if (resource === undefined) return undefined
  const { name, group, version, resource: plural } = resource
  const found = resources.find(one => one.plural === plural && one.group === group && one.version === version)
  return found !== undefined && (name === '' || verbsOf(found).includes('get')) ? found : undefined
}

/** `again` serves the same request at another path. */
export function* answerVirtual(
  context: VirtualContext,
  virtual: VirtualResource,
  target: RequestTarget,
  incoming: Incoming,
  again: (url: string) => Flow<Reply>,
  warnings: string[]
): Flow<Reply> {
  const { group, version, kind, serve } = virtual
  if (target.resource === undefined || !verbsOf(virtual).includes(target.resource.verb)) throw errors.unknownMethod()
  if ('verbs' in serve) return yield* answerOwn(ownCallOf(context, target.resource, target.query, incoming), warnings)
  if ('read' in serve) return jsonReply(yield* serve.read(context, target.resource, target.query))
  if (virtual.namespaced !== (target.resource.namespace !== '')) throw errors.unknownPath()
  if (isShapedOnly(incoming.accept)) throw errors.notAcceptable([jsonType])
  if ('forward' in serve) return yield* again(serve.forward(target, incoming))
  const apiVersion = `${group}/${version}`
  const expected: Expected = { apiVersion, kind, schemaName: `io.k8s.api.${group.split('.')[0]}.${version}.${kind}` }
  const validation = fieldValidationOf(target.query, 'CreateOptions')
  const object = decodeObject(incoming.body, incoming.contentType, expected, validation, context.decoders, warnings)
  incoming.audited?.asksWith(object)
  const answer = serve.answer(context, incoming.user as User, object as never, target.resource)
  return jsonReply('next' in answer ? yield* answer : answer, 201)
}

/** Maps a request for the legacy `bindings` resource, which names the pod in its body, to the pod's `binding` subresource. */
function boundPod({ resource }: RequestTarget, { body }: Incoming): string {
  let name: unknown
  try {
    name = (JSON.parse(new TextDecoder().decode(body)) as { metadata?: { name?: unknown } }).metadata?.name
  } catch {
    throw errors.badRequest('the body of a binding must be JSON')
  }
  if (typeof name !== 'string' || !/^[\w.-]+$/.test(name)) throw errors.badRequest('name must be provided')
  return `/api/v1/namespaces/${resource?.namespace}/pods/${name}/binding`
}
