// A stand-in for the frontend of the guestbook tutorial. It writes messages to the Redis leader and reads them from a
// follower.

import type { Flow } from '../../../runtime/actor/index.js'
import { decodeUtf8, joinHostPort } from '../../../runtime/std/index.js'
import { encodeCommand, formatReply } from '../redis/protocol.js'
import type { Image, ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { jsonResponse, parseQuery, serveHttp, textResponse } from './http-server.js'

export const guestbookFrontend: Image = {
  repositories: [
    'gcr.io/google-samples/gb-frontend',
    'gcr.io/google_samples/gb-frontend',
    'us-docker.pkg.dev/google-samples/containers/gke/gb-frontend'
  ],
  entrypoint: [],
  cmd: ['apache2-foreground'],
  stopSignal: 'SIGTERM',
  program: { start }
}

const redisPort = 6379
/** Returns the names of the tutorial's Redis Services, which changed in version 5 of the image. */
const hostsOf = (image: string): readonly [leader: string, follower: string] =>
  /:v?[1-4]$/.test(image) ? ['redis-master', 'redis-slave'] : ['redis-leader', 'redis-follower']

function start(process: ProgramContext): ProgramHandlers {
  if (process.argv[0] !== 'apache2-foreground') {
    process.shell(process.argv)
    return {}
  }
  return serveHttp(process, 80, request => {
    process.out(`${request.remoteAddress} "${request.method} ${request.path}"`)
    const [path] = request.path.split('?', 1)
    if (path === '/' || path === '/index.html') return textResponse(200, page, 'text/html; charset=utf-8')
    return path === '/guestbook.php' ? queryRedis(process, parseQuery(request.path)) : textResponse(404, 'Not Found\n')
  })
}

function* queryRedis(
  process: ProgramContext,
  { cmd = '', key = 'messages', value = '' }: Readonly<Record<string, string>>
): Flow<ProgramResponse> {
  const [leader, follower] = hostsOf(process.image)
  const isSet = cmd === 'set'
  const service = isSet ? leader : follower
  const variable = `${service.toUpperCase().replace('-', '_')}_SERVICE_HOST`
  const host = process.env.GET_HOSTS_FROM === 'env' ? (process.env[variable] ?? service) : service
  const command = encodeCommand(isSet ? ['set', key, toBinaryString(value)] : ['get', key])
  const response = yield* process.exchange(
    { transport: 'TCP', host, port: redisPort },
    Uint8Array.from(command, char => char.charCodeAt(0))
  )
  const reply = response && formatReply(Array.from(response, byte => String.fromCharCode(byte)).join(''), false)
  if (reply === undefined) return textResponse(500, `no answer from ${joinHostPort(host, redisPort)}\n`)
  return jsonResponse(
    isSet ? { message: 'Updated' } : { data: decodeUtf8(Uint8Array.from(reply, char => char.charCodeAt(0))) }
  )
}

/** Encodes text as UTF-8, with one character per byte. */
const toBinaryString = (value: string): string =>
  Array.from(new TextEncoder().encode(value), byte => String.fromCharCode(byte)).join('')

const page = `<!DOCTYPE html>
<html>
<head><title>Guestbook</title></head>
<body>
<h2>Guestbook</h2>
<form id="form"><input id="message" placeholder="Messages"> <button>Submit</button></form>
<div id="messages"></div>
<script>
const call = async query => (await fetch('guestbook.php?' + new URLSearchParams(query))).json()
const show = text => {
  const lines = text.split(',').filter(Boolean).map(line => Object.assign(document.createElement('div'), { textContent: line }))
  document.getElementById('messages').replaceChildren(...lines)
}
let data = ''
call({ cmd: 'get', key: 'messages' }).then(answer => show((data = answer.data)))
document.getElementById('form').onsubmit = event => {
  event.preventDefault()
  data += ',' + document.getElementById('message').value
  call({ cmd: 'set', key: 'messages', value: data }).then(() => show(data))
}
</script>
</body>
</html>
`
