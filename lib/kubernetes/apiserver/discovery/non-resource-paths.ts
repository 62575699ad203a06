// Serves the non-resource paths, such as health checks, version, discovery and OpenAPI.

import type { Flow } from '../../../runtime/actor/index.js'
import { crc32c } from '../../../runtime/std/index.js'
import { serverVersion } from '../../feature-gates/index.js'
import { errors } from '../../object/index.js'
import type { AuthenticationContext } from '../authentication/token-authenticator.js'
import { healthCheckPaths, serveHealth, serveSlis } from '../monitoring/health.js'
import { type MonitoringContext, serveMetrics } from '../monitoring/metrics.js'
import { serveZpage, zpagePaths } from '../monitoring/zpages.js'
import type { Query } from '../request/request-info.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import { jsonReply } from '../request/serializer.js'
import { documentHash } from './crd-openapi.js'
import {
  aggregatedDiscovery,
  aggregatedDiscoveryContentType,
  coreVersions,
  type DiscoveryContext,
  groupDocument,
  groupList,
  groupPaths,
  resourceList,
  wantsAggregated
} from './discovery.js'
import { matchesEtag, serveOpenApi } from './openapi.js'
import { jwksPath, oidcDiscoveryPath, serveIssuerDocument } from './service-account-issuer.js'

const encoder = new TextEncoder()

export interface NonResourceContext {
  readonly discovery: DiscoveryContext
  readonly monitoring: MonitoringContext
  readonly authentication: AuthenticationContext
}

export interface NonResourceRequest {
  readonly method: string
  readonly path: string
  readonly query: Query
  readonly accept: string | undefined
  readonly headers: Readonly<Record<string, string>>
}

export function* serveNonResourcePath(
  { discovery, monitoring, authentication }: NonResourceContext,
  request: NonResourceRequest,
  isBootstrapped: boolean
): Flow<HttpReply> {
  const { path } = request
  if (zpagePaths(monitoring.gates).includes(path)) return serveZpage(monitoring, path, request.accept)
  const [, first = '', ...rest] = path.replace(/\/$/, '').split('/')
  if (request.method !== 'GET' && request.method !== 'HEAD')
    throw roots.has(first) ? errors.unknownMethod() : errors.unknownPath()
  switch (first) {
    case '':
      return jsonReply({ paths: rootPaths(discovery, authentication) })
    case 'version':
      return jsonReply(serverVersion(discovery.gates))
    case 'healthz':
    case 'livez':
    case 'readyz':
      return yield* serveHealth(monitoring, first, rest.join('/'), request.query, isBootstrapped)
    case 'api':
    case 'apis':
      return serveDiscovery(discovery, request, first, rest)
    case '.well-known':
    case 'openid':
      if (path !== oidcDiscoveryPath && path !== jwksPath) throw errors.unknownPath()
      return yield* serveIssuerDocument(
        authentication,
        path,
        request.headers[':authority'] ?? request.headers.host ?? 'kubernetes.default.svc'
      )
    case 'metrics':
      if (rest.length > 0 && path !== '/metrics/slis') throw errors.unknownPath()
      return yield* rest.length > 0 ? serveSlis(monitoring, isBootstrapped) : serveMetrics(monitoring)
    case 'openapi':
      return yield* serveOpenApi(discovery, request, rest)
    default:
      throw errors.unknownPath()
  }
}

const roots = new Set([
  '',
  'version',
  'healthz',
  'livez',
  'readyz',
  'api',
  'apis',
  '.well-known',
  'openid',
  'metrics',
  'openapi'
])

function serveDiscovery(
  discovery: DiscoveryContext,
  { accept, headers }: NonResourceRequest,
  root: string,
  rest: readonly string[]
): HttpReply {
  const core = root === 'api'
  if (rest.length === 0) {
    if (!wantsAggregated(accept)) return jsonReply(core ? coreVersions() : groupList(discovery))
    const body = encoder.encode(JSON.stringify(aggregatedDiscovery(discovery, core)))
    // kubectl and client-go cache this document and revalidate it with the ETag.
    const hash = documentHash(`${body.length} ${crc32c(body)}`)
    const reply = {
      contentType: aggregatedDiscoveryContentType,
      headers: { vary: 'Accept', etag: `"${hash}"`, 'cache-control': 'public' }
    }
    return matchesEtag(headers['if-none-match'], hash)
      ? { ...reply, status: 304, body: new Uint8Array(0) }
      : { ...reply, status: 200, body }
  }
  const [group = '', version] = core ? ['', ...rest] : rest
  const document = version === undefined ? groupDocument(discovery, group) : resourceList(discovery, group, version)
  if (document === undefined || rest.length > (core ? 1 : 2)) throw errors.unknownPath()
  return jsonReply(document)
}

const rootPaths = (discovery: DiscoveryContext, { signingKey, gates }: AuthenticationContext): string[] =>
  [
    ...(signingKey === undefined ? [] : [oidcDiscoveryPath, jwksPath]),
    ...[
      '/api',
      '/api/v1',
      '/apis',
      '/apis/',
      '/metrics',
      '/metrics/slis',
      '/openapi/v2',
      '/openapi/v3',
      '/openapi/v3/',
      '/version'
    ],
    ...groupPaths(discovery),
    ...healthCheckPaths(gates),
    ...zpagePaths(gates)
  ].sort()
