// Tests a node with an external kubelet, which is not an actor in the cluster. A server in this file mocks the kubelet.
// Like upstream's kubelet, it supports the remote command protocol only up to version 4.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { connect } from 'node:http2'
import { createServer, get } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TLSSocket } from 'node:tls'
import t from 'tap'
import { WebSocket } from 'ws'
import { makeAuthority, makeLeaf } from '../../lib/io/crypto/node/x509/index.js'
import { commandExitStatus } from '../../lib/io/http/index.js'
import { SpdyCommandSession } from '../../lib/io/http/node/streams/spdy-command-session.js'
import { startCluster } from '../../lib/testing/index.js'
import { until } from './cli-cluster-harness.js'

const cluster = await startCluster({ nodes: 0 })
t.teardown(() => cluster.stop())
const { client, chaos } = cluster
const kubeconfig = readFileSync(cluster.kubeconfig, 'utf8')
const api = /https:\/\/[\d.:]+/.exec(kubeconfig)[0]
const pki = (name: string) => ({
  certPem: readFileSync(join(cluster.dataDir, 'pki', `${name}.crt`), 'utf8'),
  keyPem: readFileSync(join(cluster.dataDir, 'pki', `${name}.key`), 'utf8')
})
const authority = pki('ca')
const validity = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 3_600_000) }
const tlsOf = ({ certPem, keyPem }: typeof authority) => ({ cert: certPem, key: keyPem, ca: authority.certPem })
const issueNodeTls = (node: string, hosts: string[], issuer = authority) =>
  tlsOf(makeLeaf(issuer, { commonName: `system:node:${node}`, organizations: ['system:nodes'], hosts }, validity))
const adminTls = tlsOf(pki('admin'))
const externalNodeTls = issueNodeTls('far-1', [])
const pods = '/api/v1/namespaces/default/pods'

const open = async (path: string, tls = adminTls): Promise<IncomingMessage> =>
  (await once(get(api + path, { ...tls, agent: false }), 'response'))[0]
async function read(path: string, tls = adminTls): Promise<string> {
  const response = await open(path, tls)
  return `${response.statusCode} ${await text(response)}`
}

// The mock kubelet.

const kubeletRequests: string[] = []
let followedLogResponse: { write(line: string): void } | undefined
let summary = {}
const kubelet = createServer({ ...issueNodeTls('far-1', ['127.0.0.1']), requestCert: true }, (request, response) => {
  kubeletRequests.push(`${(request.socket as TLSSocket).getPeerCertificate().subject.CN} ${request.url}`)
  if (request.url.startsWith('/stats/summary')) response.end(JSON.stringify(summary))
  else if (request.url.includes('previous')) response.writeHead(400).end('there is no earlier run\n')
  else if (request.url.includes('timestamps')) response.writeHead(302, { location: '/elsewhere' }).end()
  else if (request.url.includes('follow'))
    followedLogResponse = response.on('close', () => (followedLogResponse = undefined))
  else response.writeHead(200, { 'content-type': 'text/html' }).end('a line\n')
  followedLogResponse?.write('')
})
kubelet.on('upgrade', async ({ url, headers }: IncomingMessage, socket: Duplex) => {
  const protocol = String(headers['x-stream-protocol-version'])
  if (!['v4.channel.k8s.io', 'portforward.k8s.io'].includes(protocol))
    return void socket.end('HTTP/1.1 403 Forbidden\r\n\r\n')
  if (url.includes('moved'))
    return void socket.end('HTTP/1.1 302 Found\r\nLocation: /elsewhere\r\nContent-Length: 0\r\n\r\n')
  socket.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\n')
  if (url.startsWith('/portForward')) return void socket.on('error', () => undefined).pipe(socket)
  const command = new SpdyCommandSession(socket, protocol, {
    id: 0,
    stdin: true,
    stdout: true,
    stderr: false,
    tty: true
  })
  await command.opened
  if (url.includes('vanish')) return void socket.destroy()
  for (
    let received = await command.inbox.take();
    received.kind === 'bytes' || received.kind === 'resize';
    received = await command.inbox.take()
  )
    await command.writeOutput(
      'stdout',
      received.kind === 'bytes' ? received.bytes : Buffer.from(`[${received.columns}]`)
    )
  command.finish(commandExitStatus(3).status, '')
})
await once(kubelet.listen(0, '127.0.0.1'), 'listening')
t.teardown(() => void kubelet.close().closeAllConnections())

/** Creates a Node that advertises `address`, and a pod with the same name on that node. */
async function addNode(name: string, address: string, Port = (kubelet.address() as AddressInfo).port) {
  const status = { addresses: [{ type: 'InternalIP', address }], daemonEndpoints: { kubeletEndpoint: { Port } } }
  await client.create({ apiVersion: 'v1', kind: 'Node', metadata: { name }, status })
  return client.create({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: { nodeName: name, containers: [{ name: 'main', image: 'app' }] }
  })
}
const pod = await addNode('far-1', '127.0.0.1')
const webSocket = (path: string, protocol: string) =>
  new WebSocket(`${api.replace('https', 'wss')}${pods}/far-1/${path}`, [protocol], adminTls)

// Tests ------------------------------------------------------------------------------------------------

t.test('the apiserver proxies pod logs from an external kubelet', async t => {
  const response = await open(`${pods}/far-1/log?tailLines=2&sinceTime=2020-01-01T00:00:00%2B01:00`)
  t.strictSame([response.headers['content-type'], await text(response)], ['text/plain', 'a line\n'])
  const path = '/containerLogs/default/far-1/main?tailLines=2&sinceTime=2020-01-01T00%3A00%3A00%2B01%3A00'
  t.strictSame(kubeletRequests, [`kube-apiserver-kubelet-client ${path}`])
  t.match(await read(`${pods}/far-1/log?previous=true`), /^400 .*"there is no earlier run".*BadRequest/)
  t.match(await read(`${pods}/far-1/log?timestamps=true`), /^500 .*answered 302/, 'a redirect is not passed on')
  t.equal(String((await once(webSocket('log', 'binary.k8s.io'), 'message'))[0]), 'a line\n')
})

t.test('the apiserver only sends requests to a kubelet that has a valid certificate for its node', async t => {
  const before = kubeletRequests.length
  await addNode('twin', '127.0.0.1')
  await addNode('mirror', '127.0.0.1', Number(new URL(api).port))
  await addNode('named', 'localhost')
  t.match(await read('/api/v1/nodes/twin/proxy/healthz'), /^500 .*system:node:far-1.*not system:node:twin/)
  t.match(await read('/api/v1/nodes/mirror/proxy/api/v1/secrets'), /^500 .*kube-apiserver.*not system:node:mirror/)
  t.match(await read('/api/v1/nodes/named/proxy/healthz'), /^503 .*has no IP address/)
  for (const invalidTls of [
    issueNodeTls('far-1', ['127.0.0.2']),
    issueNodeTls('far-1', ['127.0.0.1'], makeAuthority(validity))
  ]) {
    kubelet.setSecureContext(invalidTls)
    t.match(
      await read(`${pods}/far-1/log?insecureSkipTLSVerifyBackend=true`),
      /^500 .*failed to verify.*insecureSkipTLSVerifyBackend/
    )
  }
  kubelet.setSecureContext(issueNodeTls('far-1', ['127.0.0.1']))
  t.equal(kubeletRequests.length, before)
})

t.test('the apiserver translates version 5 exec streams and port-forward tunnels to SPDY', async t => {
  async function exec(command: string, ...messages: Buffer[]): Promise<string[]> {
    const socket = webSocket(`exec?command=${command}&stdin=true&stdout=true&tty=true`, 'v5.channel.k8s.io')
    const channels = ['', '', '', '']
    socket.on('message', (data: Buffer) => (channels[data[0]] += data.subarray(1)))
    await once(socket, 'open')
    for (const message of messages) {
      socket.send(message)
      if (message[0] === 4) await until('the kubelet has received the terminal size', async () => channels[1] !== '')
    }
    await once(socket, 'close')
    return channels
  }
  const input = 'x'.repeat(1 << 20)
  const [, stdout, , status] = await exec(
    'cat',
    Buffer.from('\x04{"Width":91}'),
    Buffer.from(`\0${input}`),
    Buffer.from([255, 0])
  )
  t.ok(stdout === `[91]${input}`, 'the kubelet echoes the terminal size and all input')
  t.strictSame(JSON.parse(status), commandExitStatus(3).status)
  t.match((await exec('vanish'))[3], /"Failure".*ended before the command did/)
  await t.rejects(exec('moved'), /500/)
  // The test does the WebSocket handshake by hand. `ws` cannot request a subprotocol whose name has a slash, and
  // rejects a subprotocol that it did not request.
  const headers = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ=='
  }
  const tunnel = get(`${api}${pods}/far-1/portforward`, {
    ...adminTls,
    headers: { ...headers, 'sec-websocket-protocol': 'SPDY/3.1+portforward.k8s.io' }
  })
  const [, socket] = await once(tunnel, 'upgrade')
  socket.write(Buffer.from([0x82, 0x81, 0, 0, 0, 0, 7]))
  let echoed = Buffer.alloc(0)
  for await (const chunk of socket) {
    echoed = Buffer.concat([echoed, chunk])
    if (echoed.length >= 3) break
  }
  t.strictSame([...echoed], [0x82, 1, 7])
})

t.test('the metrics API reports usage from an external kubelet, and omits unreachable nodes', async t => {
  const stats = { cpu: { time: '2030-01-01T00:00:00Z', usageNanoCores: 5_000_000 }, memory: { workingSetBytes: 2048 } }
  summary = { node: stats, pods: [{ podRef: { uid: pod.metadata.uid }, containers: [{ name: 'main', ...stats }] }] }
  const items = async (plural: string) =>
    JSON.parse((await read(`/apis/metrics.k8s.io/v1beta1/${plural}`)).slice(4)).items
  const usage = { cpu: '5000000n', memory: '2Ki' }
  const nodes = await until('the node has metrics', async () => (await items('nodes')).find(() => true))
  t.hasStrict(nodes, { metadata: { name: 'far-1' }, usage })
  t.strictSame(
    (await items('pods')).map(({ containers }) => containers),
    [[{ name: 'main', usage }]]
  )
})

t.test(
  'cutting off an external node blocks open and new connections in both directions until it is healed',
  async t => {
    const path = '/api/v1/nodes?fieldSelector=metadata.name%3Dfar-1&watch=true'
    const session = connect(api, externalNodeTls)
    t.teardown(() => session.destroy())
    const log = await open(`${pods}/far-1/log?follow=true`)
    const watches = [await open(path, externalNodeTls), session.request({ ':path': path })]
    await Promise.all(watches.map(watch => once(watch, 'data')))
    const received = new Set<unknown>()
    for (const stream of [log, ...watches]) stream.on('data', () => received.add(stream)).on('error', () => undefined)
    await chaos.cut('far-1')
    followedLogResponse.write('later\n')
    await client.patch({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'far-1', labels: { changed: 'yes' } } })
    void read('/api/v1/nodes/far-1', externalNodeTls).then(response => received.add(response))
    t.match(await read(`${pods}/far-1/log`), /^500 .*no route to host/)
    t.match(
      await read('/api/v1/nodes/twin', issueNodeTls('twin', [])),
      /^200/,
      'other nodes with the same address are not affected'
    )
    await sleep(300)
    t.equal(received.size, 0)
    await chaos.heal('far-1')
    await until('all delayed data has arrived', async () => received.size === 4)
    for (const stream of [log, ...watches]) stream.destroy()
    await until('the kubelet sees the log stream close', async () => followedLogResponse === undefined)
  }
)

t.test('API fault rules apply to an external kubelet, but kill and crash are rejected', async t => {
  await chaos.inject({ action: 'api', targets: ['far-1'], fail: 503 })
  t.match([await read('/api/v1/nodes/far-1', externalNodeTls), await read('/api/v1/nodes/far-1')], [/^503/, /^200/])
  await t.rejects(chaos.kill('far-1'), /kill cannot hit far-1/)
  await t.rejects(chaos.crash('pod/far-1'), /whose kubelet runs outside/)
})
