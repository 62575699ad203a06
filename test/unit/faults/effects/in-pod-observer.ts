// An ordinary Node program that reports what it sees from inside a pod. It runs as a real container, a JS module and a
// host program. It appends `KEY VALUE` lines to a file, which the test can read while the pod is unreachable.
// `shell-observer.ts` is the equivalent for stand-ins.

import { createSocket } from 'node:dgram'
import { lookup } from 'node:dns/promises'
import * as fs from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'

const { env } = process
const root = env.KABUKI_ROOT ?? ''
const timeoutMs = 1_000
const report = (key: string, value: unknown): void => fs.appendFileSync(env.OUTPUT, `${key} ${value}\n`)

const send = (url: string, options: https.RequestOptions = {}, body = ''): Promise<string> =>
  new Promise((resolve, reject) => {
    const { request } = url.startsWith('https') ? https : http
    request(url, { agent: false, signal: AbortSignal.timeout(timeoutMs), ...options }, response => {
      response.on('error', reject).resume()
      resolve(response.statusCode === 200 ? 'ok' : 'failed')
    })
      .on('error', reject)
      .end(body)
  })

function writeToApi(): Promise<string> {
  const account = `${root}/var/run/secrets/kubernetes.io/serviceaccount`
  const headers = {
    authorization: `Bearer ${fs.readFileSync(`${account}/token`)}`,
    'content-type': 'application/merge-patch+json'
  }
  const url = `https://${env.KUBERNETES_SERVICE_HOST}:${env.KUBERNETES_SERVICE_PORT}/api/v1/namespaces/default/configmaps/written`
  return send(
    url,
    { method: 'PATCH', headers, ca: fs.readFileSync(`${account}/ca.crt`) },
    `{"data":{"at":"${Date.now()}"}}`
  )
}

async function echoDigits(): Promise<string> {
  const replies = []
  const socket = createSocket('udp4', reply => replies.push(reply)).on('error', () => undefined)
  for (const digit of '0123456789') socket.send(digit, 8081, env.PEER)
  await sleep(timeoutMs / 2)
  socket.close()
  return replies.join('')
}

const checks = {
  time: async () => Math.floor(Date.now() / 1000),
  timer: () => sleep(1_800_000, 'fired'),
  config: async () => fs.readFileSync(`${root}/config/value`, 'utf8'),
  lookup: () =>
    Promise.race([lookup('canary-pods.default.svc.cluster.local', 4).then(() => 'ok'), sleep(timeoutMs, 'failed')]),
  api: writeToApi,
  udp: echoDigits
}

async function repeat(key: string): Promise<void> {
  // A prefix such as `@WEB` is replaced with the address from that Service's environment variables.
  const url = env[`URL_${key}`]?.replace(
    /^@(\w+)/,
    (_, name) => `http://${env[`${name}_SERVICE_HOST`]}:${env[`${name}_SERVICE_PORT`]}`
  )
  for (;;) {
    const value = await (url === undefined ? checks[key]() : send(url)).catch(() => 'failed')
    report(key, value)
    await sleep(value === 'ok' ? 2_000 : 500)
  }
}

http.createServer((_, response) => response.end()).listen(Number(env.PORT), env.HOST)
if (env.ECHO) {
  const socket = createSocket('udp4', (text, { port, address }) => socket.send(text, port, address)).bind(8081)
}
report('start', 'yes')
for (const key of env.KEYS.split(' ')) {
  if (key === 'emptyDir') {
    report(key, fs.existsSync(`${root}/scratch/mark`) ? 'kept' : 'empty')
    fs.writeFileSync(`${root}/scratch/mark`, 'mark', { flush: true })
  } else void repeat(key)
}
