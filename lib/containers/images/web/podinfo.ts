// A stand-in for podinfo, a small web service that reports its pod's name and health. Examples of progressive delivery
// and autoscaling use it. Only the endpoints in `paths` are implemented.

import { fieldValues } from '../../../io/sockets/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { utf8Text } from '../../../runtime/std/index.js'
import { Arguments } from '../arguments.js'
import type { Answer, Image, Process, Running } from '../program.js'
import { answering, json, text } from './answers.js'

export const podinfo: Image = {
  repositories: ['docker.io/stefanprodan/podinfo', 'ghcr.io/stefanprodan/podinfo'],
  entrypoint: [],
  cmd: ['./podinfo'],
  stopSignal: 'SIGTERM',
  user: '100',
  program: { begin }
}

const paths = '/ /version /env /headers /echo /healthz /readyz /readyz/enable /readyz/disable /status/CODE /delay/SECONDS'
const delaySecondsMax = 60

function begin(process: Process): Running {
  const [program = '', ...args] = process.argv
  if (!/(^|\/)podinfo$/.test(program)) {
    process.shell(process.argv)
    return {}
  }
  const flags = new Arguments(
    args,
    'port port-metrics grpc-port level ui-message ui-color ui-logo host backend-url random-delay random-error'
  )
  const version = /:v?(\d[\w.-]*)$/.exec(process.image)?.[1] ?? '6.0.0'
  const message = flags.text('ui-message') || (process.env.PODINFO_UI_MESSAGE ?? `greetings from podinfo v${version}`)
  const color = flags.text('ui-color') || (process.env.PODINFO_UI_COLOR ?? '#34577c')
  let isReady = true
  const port = flags.number('port', Number(process.env.PODINFO_PORT ?? 9898))
  process.err(JSON.stringify({ level: 'info', msg: 'Starting HTTP Server.', addr: `:${port}` }))
  return answering(process, port, (request): Answer | Flow<Answer> => {
    const { path, headers, body } = request
    const [, name = '', value = ''] = (path.split('?', 1)[0] ?? '').split('/')
    switch (name) {
      case '':
        return json({ hostname: process.pod.hostname, version, color, message, goos: 'linux', goarch: 'amd64' })
      case 'version':
        return json({ version })
      case 'env':
        return json(Object.entries(process.env).map(([variable, its]) => `${variable}=${its}`))
      case 'headers':
        return json(Object.fromEntries(Object.keys(headers).map(header => [header, fieldValues(request, header)])))
      case 'echo':
      case 'api':
        return text(202, utf8Text(body))
      case 'healthz':
        return json({ status: 'OK' })
      case 'readyz':
        if (value !== '') isReady = value === 'enable'
        return value !== '' || isReady ? json({ status: 'OK' }) : json({ status: 'Not ready' }, 503)
      case 'status':
        return json({ status: Number(value) }, /^[1-5]\d\d$/.test(value) ? Number(value) : 400)
      case 'delay':
        return later(Math.min(Number(value) || 0, delaySecondsMax))
      default:
        return text(404, `this stand-in knows ${paths}\n`)
    }
  })
}

function* later(seconds: number): Flow<Answer> {
  yield* sleep('cluster', seconds * 1000)
  return json({ delay: seconds })
}
