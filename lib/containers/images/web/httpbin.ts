// A stand-in for httpbin, which echoes requests and returns any requested status. Examples of service meshes, gateways
// and policies often use it as a backend.

import type { HttpRequest } from '../../../io/http/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { utf8Text } from '../../../runtime/std/index.js'
import type { Answer, Image, Process, Running } from '../program.js'
import { answering, json, parametersOf, redirect, text } from './answers.js'
import { titleCase } from './whoami.js'

const image = (repositories: readonly string[], port: number): Image => ({
  repositories,
  entrypoint: ['/bin/go-httpbin'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { begin: process => begin(process, port) }
})

export const httpbin = image(['docker.io/kennethreitz/httpbin', 'docker.io/kong/httpbin'], 80)
export const goHttpbin = image(['docker.io/mccutchen/go-httpbin', 'ghcr.io/mccutchen/go-httpbin'], 8080)

const delaySecondsMax = 10
const paths = 'get post put patch delete headers ip user-agent anything status/CODE delay/SECONDS redirect-to?url=URL uuid'

function begin(process: Process, port: number): Running {
  if (process.argv[0] !== '/bin/go-httpbin') {
    process.shell(process.argv)
    return {}
  }
  const at = process.argv.indexOf('-port')
  return answering(process, Number(at < 0 ? (process.env.PORT ?? port) : process.argv[at + 1]), request => {
    process.out(`${request.remoteAddress} "${request.method} ${request.path}"`)
    return answer(process, request)
  })
}

function answer(process: Process, request: HttpRequest): Answer | Flow<Answer> {
  const { method, path, remoteAddress } = request
  const [, name = '', value = ''] = (path.split('?', 1)[0] ?? '').split('/')
  const seen = seenOf(request)
  if (name === method.toLowerCase() || name === 'anything') return json(name === 'get' ? { ...seen, data: undefined } : { ...seen, method })
  switch (name) {
    case 'headers':
      return json({ headers: seen.headers })
    case 'ip':
      return json({ origin: remoteAddress })
    case 'user-agent':
      return json({ 'user-agent': request.headers['user-agent'] ?? '' })
    case 'status':
      return /^[1-5]\d\d$/.test(value) ? text(Number(value), '') : text(400, 'Invalid status code\n')
    case 'redirect-to':
      return redirect(302, parametersOf(path).url ?? '/')
    case 'delay':
      return later(Math.min(Number(value) || 0, delaySecondsMax), json(seen))
    case '':
      return text(200, `kabuki's stand-in for httpbin knows: ${paths}, on ${process.pod.hostname}\n`)
    default:
      return text(405, `${method} /${name} is not known to this stand-in: it knows ${paths}\n`)
  }
}

function* later(seconds: number, given: Answer): Flow<Answer> {
  yield* sleep('cluster', seconds * 1000)
  return given
}

function seenOf({ headers, path, body, remoteAddress }: HttpRequest) {
  const named = Object.fromEntries(Object.entries(headers).map(([header, value]) => [titleCase(header), value]))
  return {
    args: parametersOf(path),
    data: utf8Text(body),
    headers: named,
    origin: remoteAddress,
    url: `http://${headers.host}${path}`
  }
}
