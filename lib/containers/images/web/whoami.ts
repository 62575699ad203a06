// A stand-in for whoami, which responds with the pod's identity and the request. Examples of ingresses and load
// balancers often use it as a backend.

import type { HttpRequest } from '../../../io/http/index.js'
import { fieldValues } from '../../../io/sockets/index.js'
import { GoFlags } from '../go-flags.js'
import type { Image, ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { jsonResponse, parseQuery, serveHttp, textResponse } from './http-server.js'

export const whoami: Image = {
  repositories: ['docker.io/traefik/whoami', 'docker.io/containous/whoami', 'ghcr.io/traefik/whoami'],
  entrypoint: ['/whoami'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { start }
}

function start(process: ProgramContext): ProgramHandlers {
  const { argv, env, pod } = process
  const flags = new GoFlags(argv.slice(1), 'port name cert key cacert allowed-origins', 'verbose')
  if (flags.text('cert') !== '') {
    process.err('--cert is not supported by this stand-in: it has no TLS')
    process.exit(1)
    return {}
  }
  const port = flags.number('port', Number(env.WHOAMI_PORT_NUMBER ?? 80))
  const name = flags.text('name', env.WHOAMI_NAME ?? '')
  process.err(`Starting up on port ${port}`)
  let health = 200
  return serveHttp(process, port, request => {
    const { method, path, headers, body, remoteAddress } = request
    const { host = '', ...others } = headers
    const showsEnv = parseQuery(path).env === 'true'
    switch (path.split('?', 1)[0]) {
      case '/health':
        if (method === 'POST') health = Number(new TextDecoder().decode(body)) || 400
        return textResponse(method === 'POST' ? 200 : health, '')
      case '/bench':
        return textResponse(200, '1')
      case '/api': {
        const details = {
          hostname: pod.hostname,
          ip: ['127.0.0.1', pod.ip],
          headers: Object.fromEntries(
            Object.keys(others).map(header => [titleCase(header), fieldValues(request, header)])
          )
        }
        return jsonResponse({
          ...details,
          url: path,
          host,
          method,
          ...(name !== '' && { name }),
          remoteAddr: remoteAddress,
          ...(showsEnv && { environ: env })
        })
      }
      default: {
        const summary = [
          `Hostname: ${pod.hostname}`,
          'IP: 127.0.0.1',
          `IP: ${pod.ip}`,
          `RemoteAddr: ${remoteAddress}`,
          `${method} ${path} HTTP/1.1`,
          `Host: ${host}`
        ]
        const lines = [
          ...(name === '' ? [] : [`Name: ${name}`]),
          ...summary,
          ...formatHeaders(request, Object.keys(others)),
          ''
        ]
        if (showsEnv) lines.push(...Object.entries(env).map(([variable, value]) => `${variable}=${value}`))
        return textResponse(200, `${lines.join('\n')}\n`)
      }
    }
  })
}

/** Returns one `Name: value` line for each value of the named headers. */
function formatHeaders(request: HttpRequest, names: readonly string[]): string[] {
  return names.flatMap(name => fieldValues(request, name).map(value => `${titleCase(name)}: ${value}`))
}

/** Converts a header name to Go's canonical form, such as `Content-Type`. */
export const titleCase = (header: string): string =>
  header.replace(/(^|-)([a-z])/g, (_, before: string, letter: string) => before + letter.toUpperCase())
