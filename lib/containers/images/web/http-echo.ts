// A stand-in for http-echo, which responds to every request with a configured text.

import { Arguments } from '../arguments.js'
import type { Image, Process, Running } from '../program.js'
import { answering, text } from './answers.js'

export const httpEcho: Image = {
  repositories: ['docker.io/hashicorp/http-echo'],
  entrypoint: ['/http-echo'],
  cmd: [],
  stopSignal: 'SIGTERM',
  program: { begin }
}

function begin(process: Process): Running {
  const flags = new Arguments(process.argv.slice(1), 'listen text status-code', 'version')
  const body = flags.text('text') || (process.env.ECHO_TEXT ?? '')
  const fault =
    flags.rest.length > 0 ? 'Too many arguments!' : body === '' ? 'Missing -text option OR ENV var ECHO_TEXT is empty!' : undefined
  if (fault !== undefined) {
    process.err(fault)
    process.exit(127)
    return {}
  }
  const listen = flags.text('listen', ':5678')
  process.err(`[INFO] server is listening on ${listen}`)
  return answering(process, Number(listen.slice(listen.lastIndexOf(':') + 1)), ({ path, method, remoteAddress }) => {
    process.out(`${remoteAddress} "${method} ${path} HTTP/1.1"`)
    return path === '/health' ? text(200, '{"status":"ok"}\n') : text(flags.number('status-code', 200), `${body}\n`)
  })
}
