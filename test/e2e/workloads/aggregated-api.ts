// Tests an aggregated API server that runs on the host, as it would during development. Requests from kubectl must
// reach it with the identity of the caller.

import { mkdtempSync, rmSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type RequestOptions, request } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TLSSocket } from 'node:tls'
import { KubeConfig } from '@kubernetes/client-node'
import { ensurePki } from '../../../lib/hosts/threads/pki/pki.js'
import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const group = 'play.example.com'
const base = `/apis/${group}/v1`
const gadget = (name: string) => ({ apiVersion: `${group}/v1`, kind: 'Gadget', metadata: { name } })
const verbs = ['get', 'list', 'watch']
const resources = [
  { name: 'gadgets', singularName: 'gadget', namespaced: false, kind: 'Gadget', shortNames: ['gg'], verbs }
]

function handleRequest(request: IncomingMessage, response: ServerResponse): void {
  const { pathname, searchParams } = new URL(request.url ?? '', 'https://here')
  const sendJson = (value: object): void =>
    void response.setHeader('content-type', 'application/json').end(JSON.stringify(value))
  const isTrusted = (request.socket as TLSSocket).authorized
  if (pathname === base)
    return sendJson({ kind: 'APIResourceList', apiVersion: 'v1', groupVersion: `${group}/v1`, resources })
  if (pathname === `${base}/whoami`)
    return sendJson({ isTrusted, fields: request.rawHeaders.filter((_, index) => index % 2 === 1) })
  if (!pathname.endsWith('/gadgets')) return void response.writeHead(404).end()
  if (searchParams.get('watch') === null)
    return sendJson({ kind: 'GadgetList', apiVersion: `${group}/v1`, metadata: {}, items: [gadget('first')] })
  response.setHeader('content-type', 'application/json')
  response.write(`${JSON.stringify({ type: 'ADDED', object: gadget('second') })}\n`) // The watch stream stays open.
}

export const aggregatedApi: WorkloadScenario = {
  name: 'aggregated-api',
  title: 'an aggregated API server receives requests with the identity of the caller',
  async run(t, { cluster, namespace, kubectl, apply }) {
    const directory = mkdtempSync(join(tmpdir(), 'kabuki-extension-'))
    const { server, caPem } = await ensurePki({ directory, hosts: [`gadgets.${namespace}.svc`], nowMs: Date.now() })
    rmSync(directory, { recursive: true })
    const { data } = await cluster.get('-n', 'kube-system', 'configmap', 'extension-apiserver-authentication')
    const tls = { cert: server.certPem, key: server.keyPem, ca: data['requestheader-client-ca-file'] }
    const listener = createServer({ ...tls, requestCert: true, rejectUnauthorized: false }, handleRequest)
    listener.on('upgrade', (_request, socket) => {
      socket.write('HTTP/1.1 101 Switching Protocols\r\nconnection: Upgrade\r\nupgrade: echo\r\n\r\n')
      socket.pipe(socket)
    })
    await new Promise<void>(resolve => listener.listen(0, '127.0.0.1', resolve))
    t.teardown(() => {
      listener.closeAllConnections()
      listener.close()
    })
    const { port } = listener.address() as AddressInfo
    const name = 'gadgets'
    const service = { name, namespace }
    const spec = {
      group,
      version: 'v1',
      groupPriorityMinimum: 1000,
      versionPriority: 10,
      service,
      caBundle: btoa(caPem)
    }
    await apply(
      { apiVersion: 'v1', kind: 'Service', metadata: { name }, spec: { ports: [{ port: 443 }] } },
      {
        apiVersion: 'discovery.k8s.io/v1',
        kind: 'EndpointSlice',
        metadata: { name, labels: { 'kubernetes.io/service-name': name } },
        addressType: 'IPv4',
        endpoints: [{ addresses: ['127.0.0.1'] }],
        ports: [{ name: '', port }]
      },
      { apiVersion: 'apiregistration.k8s.io/v1', kind: 'APIService', metadata: { name: `v1.${group}` }, spec }
    )
    t.teardown(() => cluster.kubectl('delete', 'apiservice', `v1.${group}`))
    await kubectl('wait', `apiservice/v1.${group}`, '--for=condition=Available')
    t.match(await until('discovery lists the short name', () => kubectl('get', 'gg')), /first/)
    const identity = JSON.parse(
      await kubectl('get', '--raw', `${base}/whoami`, '--as', 'jane', '--as-group', 'system:masters', '--as-group', 'b')
    )
    t.equal(identity.isTrusted, true, 'the API server presents a trusted client certificate')
    for (const field of ['jane', 'system:masters', 'b', 'system:authenticated'])
      t.ok(identity.fields.includes(field), field)
    t.match((await cluster.kubectl('get', '--raw', `${base}/whoami`, '-v=8')).stderr, /X-Kubernetes-Pf-Flowschema-Uid/i)
    const watchProcess = cluster.kubectlProcess('get', 'gadgets', '--watch-only', '-o', 'name')
    t.teardown(() => watchProcess.kill())
    let watchOutput = ''
    watchProcess.stdout?.on('data', text => {
      watchOutput += text
    })
    await until('the watch delivers an event', () => watchOutput.includes('second'))
    const config = new KubeConfig()
    config.loadFromFile(cluster.kubeconfig)
    const options: RequestOptions = { headers: { connection: 'Upgrade', upgrade: 'echo' } }
    await config.applyToHTTPSOptions(options)
    t.equal(
      await new Promise((resolve, reject) => {
        const call = request(`${config.getCurrentCluster()?.server}${base}/echo`, options)
        call.on('upgrade', (_response, socket) => {
          socket.on('data', bytes => {
            socket.destroy()
            resolve(String(bytes))
          })
          socket.write('hello')
        })
        call.on('response', ({ statusCode }) => resolve(statusCode))
        call.on('error', reject)
        call.end()
      }),
      'hello',
      'a connection upgrade is proxied to the aggregated server'
    )
  }
}
