// A stand-in for podinfo, a small web service that reports its pod's name and health. Examples of progressive delivery
// and autoscaling use podinfo. The stand-in implements the endpoints in `supportedPaths`, and treats `/api` like
// `/echo`.

import { fieldValues } from '../../../io/sockets/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { decodeUtf8 } from '../../../runtime/std/index.js'
import { GoFlags } from '../go-flags.js'
import type { Image, ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { jsonResponse, serveHttp, textResponse } from './http-server.js'

export const podinfo: Image = {
  repositories: ['docker.io/stefanprodan/podinfo', 'ghcr.io/stefanprodan/podinfo'],
  entrypoint: [],
  cmd: ['./podinfo'],
  stopSignal: 'SIGTERM',
  user: '100',
  program: { start }
}

const supportedPaths =
  '/ /version /env /headers /echo /healthz /readyz /readyz/enable /readyz/disable /status/CODE /delay/SECONDS'
const delaySecondsMax = 60

function start(process: ProgramContext): ProgramHandlers {
  const [program = '', ...args] = process.argv
  if (!/(^|\/)podinfo$/.test(program)) {
    process.shell(process.argv)
    return {}
  }
  const flags = new GoFlags(
    args,
    'port port-metrics grpc-port level ui-message ui-color ui-logo host backend-url random-delay random-error'
  )
  const version = /:v?(\d[\w.-]*)$/.exec(process.image)?.[1] ?? '6.0.0'
  const message = flags.text('ui-message') || (process.env.PODINFO_UI_MESSAGE ?? `greetings from podinfo v${version}`)
  const color = flags.text('ui-color') || (process.env.PODINFO_UI_COLOR ?? '#34577c')
  let isReady = true
  const port = flags.number('port', Number(process.env.PODINFO_PORT ?? 9898))
  process.err(JSON.stringify({ level: 'info', msg: 'Starting HTTP Server.', addr: `:${port}` }))
  return serveHttp(process, port, (request): ProgramResponse | Flow<ProgramResponse> => {
    const { path, headers, body } = request
    const [, name = '', value = ''] = (path.split('?', 1)[0] ?? '').split('/')
    switch (name) {
      case '':
        return jsonResponse({ hostname: process.pod.hostname, version, color, message, goos: 'linux', goarch: 'amd64' })
      case 'version':
        return jsonResponse({ version })
      case 'env':
        return jsonResponse(Object.entries(process.env).map(([variable, envValue]) => `${variable}=${envValue}`))
      case 'headers':
        return jsonResponse(
          Object.fromEntries(Object.keys(headers).map(header => [header, fieldValues(request, header)]))
        )
      case 'echo':
      case 'api':
        return textResponse(202, decodeUtf8(body))
      case 'healthz':
        return jsonResponse({ status: 'OK' })
      case 'readyz':
        if (value !== '') isReady = value === 'enable'
        return value !== '' || isReady ? jsonResponse({ status: 'OK' }) : jsonResponse({ status: 'Not ready' }, 503)
      case 'status':
        return jsonResponse({ status: Number(value) }, /^[1-5]\d\d$/.test(value) ? Number(value) : 400)
      case 'delay':
        return respondAfter(Math.min(Number(value) || 0, delaySecondsMax))
      default:
        return textResponse(404, `this stand-in knows ${supportedPaths}\n`)
    }
  })
}

function* respondAfter(seconds: number): Flow<ProgramResponse> {
  yield* sleep('cluster', seconds * 1000)
  return jsonResponse({ delay: seconds })
}
