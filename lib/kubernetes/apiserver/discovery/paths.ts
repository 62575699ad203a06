// Serves the non-resource paths, such as health checks, version, discovery and OpenAPI.

import type { Flow } from '../../../runtime/actor/index.js'
import { crc32c } from '../../../runtime/std/index.js'
import { errors } from '../../object/index.js'
import type { Authenticating } from '../authentication/token-authenticator.js'
import { serverVersion } from '../context/server-version.js'
import { answerHealth, answerSlis, checkPaths } from '../monitoring/health.js'
import { answerMetrics, type Monitoring } from '../monitoring/metrics.js'
import { answerZpage, zpagePaths } from '../monitoring/zpages.js'
import type { Reply } from '../request/call.js'
import { jsonReply } from '../request/presentation.js'
import type { Query } from '../request/request-info.js'
import { hashOf } from './crd-openapi.js'
import {
  aggregatedDiscovery,
  aggregatedType,
  coreVersions,
  type Discovery,
  groupDocument,
  groupList,
  groupPaths,
  resourceList,
  wantsAggregated
} from './discovery.js'
import { answerOpenApi, isKnown } from './openapi.js'
import { answerIssuer, discoveryPath, keysPath } from './service-account-issuer.js'

const encoder = new TextEncoder()

export interface PathContext {
  readonly discovery: Discovery
  readonly monitoring: Monitoring
  readonly authentication: Authenticating
}

export interface PathRequest {
  readonly method: string
  readonly path: string
  readonly query: Query
  readonly accept: string | undefined
  readonly headers: Readonly<Record<string, string>>
}

export function* answerPath({ discovery, monitoring, authentication }: PathContext, request: PathRequest, hasBegun: boolean): Flow<Reply> {
  const { path } = request
  if (zpagePaths(monitoring.gates).includes(path)) return answerZpage(monitoring, path, request.accept)
  const [, first = '', ...rest] = path.replace(/\/$/, '').split('/')
  if (request.method !== 'GET' && request.method !== 'HEAD') throw roots.has(first) ? errors.unknownMethod() : errors.unknownPath()
  switch (first) {
    case '':
      return jsonReply({ paths: rootPaths(discovery, authentication) })
    case 'version':
      return jsonReply(serverVersion(discovery.gates))
    case 'healthz':
    case 'livez':
    case 'readyz':
      return yield* answerHealth(monitoring, first, rest.join('/'), request.query, hasBegun)
    case 'api':
    case 'apis':
      return answerDiscovery(discovery, request, first, rest)
    case '.well-known':
    case 'openid':
      if (path !== discoveryPath && path !== keysPath) throw errors.unknownPath()
      return yield* answerIssuer(authentication, path, request.headers[':authority'] ?? request.headers.host ?? 'kubernetes.default.svc')
    case 'metrics':
      if (rest.length > 0 && path !== '/metrics/slis') throw errors.unknownPath()
      return yield* rest.length > 0 ? answerSlis(monitoring, hasBegun) : answerMetrics(monitoring)
    case 'openapi':
      return yield* answerOpenApi(discovery, request, rest)
    default:
      throw errors.unknownPath()
  }
}

const roots = new Set(['', 'version', 'healthz', 'livez', 'readyz', 'api', 'apis', '.well-known', 'openid', 'metrics', 'openapi'])

function answerDiscovery(discovery: Discovery, { accept, headers }: PathRequest, root: string, rest: readonly string[]): Reply {
  const core = root === 'api'
  if (rest.length === 0) {
    if (!wantsAggregated(accept)) return jsonReply(core ? coreVersions() : groupList(discovery))
    const body = encoder.encode(JSON.stringify(aggregatedDiscovery(discovery, core)))
    // kubectl and client-go cache this document and revalidate it with the ETag.
    const hash = hashOf(`${body.length} ${crc32c(body)}`)
    const reply = { contentType: aggregatedType, headers: { vary: 'Accept', etag: `"${hash}"`, 'cache-control': 'public' } }
    return isKnown(headers['if-none-match'], hash) ? { ...reply, status: 304, body: new Uint8Array(0) } : { ...reply, status: 200, body }
  }
  const [group = '', version] = core ? ['', ...rest] : rest
  const document = version === undefined ? groupDocument(discovery, group) : resourceList(discovery, group, version)
  if (document === undefined || rest.length > (core ? 1 : 2)) throw errors.unknownPath()
  return jsonReply(document)
}

const rootPaths = (discovery: Discovery, { signingKey, gates }: Authenticating): string[] =>
  [
    ...(signingKey === undefined ? [] : [discoveryPath, keysPath]),
    ...['/api', '/api/v1', '/apis', '/apis/', '/metrics', '/metrics/slis', '/openapi/v2', '/openapi/v3', '/openapi/v3/', '/version'],
    ...groupPaths(discovery),
    ...checkPaths(gates),
    ...zpagePaths(gates)
  ].sort()
