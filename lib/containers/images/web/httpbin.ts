// A stand-in for httpbin, which echoes requests and returns any requested status. Examples of service meshes, gateways
// and policies often use it as a backend.

import type { HttpRequest } from '../../../io/http/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import type { Image, ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { jsonResponse, parseQuery, redirect, serveHttp, textResponse } from './http-server.js'
import { titleCase } from './whoami.js'

const image = (repositories: readonly string[], port: number): Image => ({
  repositories,
  entrypoint: ['/bin/go-httpbin'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { start: process => start(process, port) }
})

export const httpbin = image(['docker.io/kennethreitz/httpbin', 'docker.io/kong/httpbin'], 80)
export const goHttpbin = image(['docker.io/mccutchen/go-httpbin', 'ghcr.io/mccutchen/go-httpbin'], 8080)

const delaySecondsMax = 10
const supportedPaths =
  'get post put patch delete headers ip user-agent anything status/CODE delay/SECONDS redirect-to?url=URL uuid'

function start(process: ProgramContext, port: number): ProgramHandlers {
  if (process.argv[0] !== '/bin/go-httpbin') {
    process.shell(process.argv)
    return {}
  }
  const at = process.argv.indexOf('-port')
  return serveHttp(process, Number(at < 0 ? (process.env.PORT ?? port) : process.argv[at + 1]), request => {
    process.out(`${request.remoteAddress} "${request.method} ${request.path}"`)
    return handleRequest(process, request)
  })
}

function handleRequest(process: ProgramContext, request: HttpRequest): ProgramResponse | Flow<ProgramResponse> {
  const { method, path, remoteAddress } = request
  const [, name = '', value = ''] = (path.split('?', 1)[0] ?? '').split('/')
  const details = describeRequest(request)
  if (name === method.toLowerCase() || name === 'anything')
    return jsonResponse(name === 'get' ? { ...details, data: undefined } : { ...details, method })
  switch (name) {
    case 'headers':
      return jsonResponse({ headers: details.headers })
    case 'ip':
      return jsonResponse({ origin: remoteAddress })
    case 'user-agent':
      return jsonResponse({ 'user-agent': request.headers['user-agent'] ?? '' })
    case 'status':
      return /^[1-5]\d\d$/.test(value) ? textResponse(Number(value), '') : textResponse(400, 'Invalid status code\n')
    case 'redirect-to':
      return redirect(302, parseQuery(path).url ?? '/')
    case 'delay':
      return respondAfter(Math.min(Number(value) || 0, delaySecondsMax), jsonResponse(details))
    case '':
      return textResponse(200, `kabuki's stand-in for httpbin knows: ${supportedPaths}, on ${process.pod.hostname}\n`)
    default:
      return textResponse(405, `${method} /${name} is not known to this stand-in: it knows ${supportedPaths}\n`)
  }
}

function* respondAfter(seconds: number, response: ProgramResponse): Flow<ProgramResponse> {
  yield* sleep('cluster', seconds * 1000)
  return response
}

function describeRequest({ headers, path, body, remoteAddress }: HttpRequest) {
  const canonicalHeaders = Object.fromEntries(
    Object.entries(headers).map(([header, value]) => [titleCase(header), value])
  )
  return {
    args: parseQuery(path),
    data: decodeUtf8(body),
    headers: canonicalHeaders,
    origin: remoteAddress,
    url: `http://${headers.host}${path}`
  }
}
