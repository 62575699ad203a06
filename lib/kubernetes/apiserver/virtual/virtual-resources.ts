// Lists and serves the virtual resources, which are not backed by the store. A POST runs a review or a command, and a
// GET returns data that another component holds. To add a virtual resource, add an entry to `virtualResources`.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Gates } from '../../feature-gates/index.js'
import { kabukiGroup, kabukiGroupVersion, kabukiResourceNames } from '../../names/index.js'
import { errors } from '../../object/index.js'
import type { RequestAuthenticator } from '../authentication/request-authenticator.js'
import type { AuthenticationContext } from '../authentication/token-authenticator.js'
import type { User } from '../authentication/user.js'
import { acceptsOnlyTableOrMetadata, jsonType } from '../request/content-negotiation.js'
import { decodeObject, type ExpectedType, fieldValidationOf } from '../request/decoding.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import type { Query, RequestTarget, ResourceRequest } from '../request/request-info.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import { jsonReply } from '../request/serializer.js'
import {
  reviewAccess,
  reviewLocalSubject,
  reviewRules,
  reviewSelf,
  reviewSubject,
  reviewToken
} from './auth-reviews.js'
import type { ScrapeContext } from './external-node-usage.js'
import { createKabukiApiCall, type KabukiApiContext } from './kabuki-group/forward-request-to-main-thread.js'
import { serveKabukiApi } from './kabuki-group/verbs.js'
import { nodeMetrics, podMetrics } from './resource-metrics.js'

export interface VirtualContext extends ScrapeContext, KabukiApiContext {
  readonly resources: readonly VirtualResource[]
  readonly authentication: AuthenticationContext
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
    | { readonly handler: ReviewHandler }
    /** Serves get and list requests. */
    | { readonly read: (context: VirtualContext, target: ResourceRequest, query: Query) => Flow<object> }
    /** Serves actors or faults, which the main thread holds, with the listed verbs. */
    | { readonly verbs: readonly string[] }
    /** Returns the path to which the request is forwarded. */
    | { readonly forward: (target: RequestTarget, incoming: IncomingRequest) => string }
}

/** Computes the response object from the posted object. It returns a flow if it needs to wait. */
export type ReviewHandler = (
  context: VirtualContext,
  user: User,
  object: never,
  target: ResourceRequest
) => object | Flow<object>

const virtual = (group: string, kind: string, handler: ReviewHandler, namespaced = false): VirtualResource => ({
  group,
  version: 'v1',
  kind,
  plural: `${kind.toLowerCase()}s`,
  singular: kind.toLowerCase(),
  namespaced,
  serve: { handler }
})

/**
 * Defines a metrics resource. As in metrics-server, it is named after the resource that it measures (`nodes` or
 * `pods`).
 */
const metricsResource = (
  kind: string,
  plural: string,
  namespaced: boolean,
  read: typeof nodeMetrics
): VirtualResource => ({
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
  {
    group: '',
    version: 'v1',
    kind: 'Binding',
    plural: 'bindings',
    singular: 'binding',
    namespaced: true,
    serve: { forward: podBindingPath }
  },
  virtual('authentication.k8s.io', 'SelfSubjectReview', reviewSelf),
  virtual('authentication.k8s.io', 'TokenReview', reviewToken),
  virtual('authorization.k8s.io', 'LocalSubjectAccessReview', reviewLocalSubject, true),
  virtual('authorization.k8s.io', 'SelfSubjectAccessReview', reviewAccess),
  virtual('authorization.k8s.io', 'SelfSubjectRulesReview', reviewRules),
  virtual('authorization.k8s.io', 'SubjectAccessReview', reviewSubject)
]

const metricsResources = [
  metricsResource('NodeMetrics', 'nodes', false, nodeMetrics),
  metricsResource('PodMetrics', 'pods', true, podMetrics)
]

const kabukiResources = Object.entries(kabukiResourceNames).map(
  ([plural, { kind, verbs }]): VirtualResource => ({
    group: kabukiGroup,
    version: kabukiGroupVersion,
    kind,
    plural,
    singular: kind.toLowerCase(),
    namespaced: false,
    serve: { verbs }
  })
)

/**
 * A standalone API server (`isPlain`) omits the metrics API, because upstream serves it from an add-on. Actors and
 * faults are served only if there is a main thread to query.
 */
export const enabledVirtualResources = (
  isPlain: boolean,
  hasMainThread: boolean,
  gates: Gates
): readonly VirtualResource[] => [
  ...virtualResources,
  ...(isPlain || !gates.has('ResourceMetricsV1')
    ? []
    : metricsResources.map(candidate => ({ ...candidate, version: 'v1' }))),
  ...(isPlain ? [] : metricsResources),
  ...(hasMainThread ? kabukiResources : [])
]

export function findVirtualResource(
  { resources }: VirtualContext,
  { resource }: RequestTarget
): VirtualResource | undefined {
  if (resource === undefined) return undefined
  const { name, group, version, resource: plural } = resource
  const found = resources.find(
    candidate => candidate.plural === plural && candidate.group === group && candidate.version === version
  )
  return found !== undefined && (name === '' || verbsOf(found).includes('get')) ? found : undefined
}

/** `redispatch` serves the same request at another path. */
export function* serveVirtualResource(
  context: VirtualContext,
  virtual: VirtualResource,
  target: RequestTarget,
  incoming: IncomingRequest,
  redispatch: (url: string) => Flow<HttpReply>,
  warnings: string[]
): Flow<HttpReply> {
  const { group, version, kind, serve } = virtual
  if (target.resource === undefined || !verbsOf(virtual).includes(target.resource.verb)) throw errors.unknownMethod()
  if ('verbs' in serve)
    return yield* serveKabukiApi(createKabukiApiCall(context, target.resource, target.query, incoming), warnings)
  if ('read' in serve) return jsonReply(yield* serve.read(context, target.resource, target.query))
  if (virtual.namespaced !== (target.resource.namespace !== '')) throw errors.unknownPath()
  if (acceptsOnlyTableOrMetadata(incoming.accept)) throw errors.notAcceptable([jsonType])
  if ('forward' in serve) return yield* redispatch(serve.forward(target, incoming))
  const apiVersion = `${group}/${version}`
  const expected: ExpectedType = {
    apiVersion,
    kind,
    schemaName: `io.k8s.api.${group.split('.')[0]}.${version}.${kind}`
  }
  const validation = fieldValidationOf(target.query, 'CreateOptions')
  const object = decodeObject(incoming.body, incoming.contentType, expected, validation, context.decoders, warnings)
  incoming.auditRecord?.recordRequestObject(object)
  const response = serve.handler(context, incoming.user as User, object as never, target.resource)
  return jsonReply('next' in response ? yield* response : response, 201)
}

/**
 * Maps a request for the legacy `bindings` resource, which names the pod in its body, to the pod's `binding`
 * subresource.
 */
function podBindingPath({ resource }: RequestTarget, { body }: IncomingRequest): string {
  let name: unknown
  try {
    name = (JSON.parse(new TextDecoder().decode(body)) as { metadata?: { name?: unknown } }).metadata?.name
  } catch {
    throw errors.badRequest('the body of a binding must be JSON')
  }
  if (typeof name !== 'string' || !/^[\w.-]+$/.test(name)) throw errors.badRequest('name must be provided')
  return `/api/v1/namespaces/${resource?.namespace}/pods/${name}/binding`
}
