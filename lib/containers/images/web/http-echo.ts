// A stand-in for http-echo, which responds to every request with a configured text.

import { GoFlags } from '../go-flags.js'
import type { Image, ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { serveHttp, textResponse } from './http-server.js'

export const httpEcho: Image = {
  repositories: ['docker.io/hashicorp/http-echo'],
  entrypoint: ['/http-echo'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { start }
}

function start(process: ProgramContext): ProgramHandlers {
  const flags = new GoFlags(process.argv.slice(1), 'listen text status-code', 'version')
  const body = flags.text('text') || (process.env.ECHO_TEXT ?? '')
  const error =
    flags.rest.length > 0
      ? 'Too many arguments!'
      : body === ''
        ? 'Missing -text option OR ENV var ECHO_TEXT is empty!'
        : undefined
  if (error !== undefined) {
    process.err(error)
    process.exit(127)
    return {}
  }
  const listen = flags.text('listen', ':5678')
  process.err(`[INFO] server is listening on ${listen}`)
  return serveHttp(process, Number(listen.slice(listen.lastIndexOf(':') + 1)), ({ path, method, remoteAddress }) => {
    process.out(`${remoteAddress} "${method} ${path} HTTP/1.1"`)
    return path === '/health'
      ? textResponse(200, '{"status":"ok"}\n')
      : textResponse(flags.number('status-code', 200), `${body}\n`)
  })
}
