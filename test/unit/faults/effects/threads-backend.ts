// Runs the observers in a cluster on threads, with any runtime.

import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer, get } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { Fault, RuntimeName } from '../../../../lib/faults/index.js'
import type { RunningCluster } from '../../../../lib/testing/index.js'
import { canBindLowPorts } from '../../../support/host.js'
import { shellObserver } from './shell-observer.js'
import { apiKeys, type Backend, core, ingresses, ingressPaths, ports } from './testbed.js'

const { startCluster } = (await import(
  new URL('../../../../bundle/index.js', import.meta.url).href
)) as typeof import('../../../../lib/index.js')
const observer = fileURLToPath(new URL('in-pod-observer.js', import.meta.url))
const timeoutMs = 1_500

const observerKeys = {
  victim: 'service direct ingress neighbour host api udp time timer emptyDir canary lookup config',
  peer: 'service direct ingress neighbour time canary lookup config',
  neighbour: 'service'
}

/** The checks that a runtime does not support even without a fault. docs/reference/own-images.md explains why. */
const unavailable = { module: ['udp', 'emptyDir'], program: ['udp', 'direct', 'ingress'] }

export class ThreadsBackend implements Backend {
  readonly keys: readonly string[]
  readonly #runtime: RuntimeName
  readonly #realImage: string | undefined
  readonly #folder = fs.mkdtempSync(`${tmpdir()}/kabuki-effects-`)
  readonly #server = createServer((_, response) => response.end())
  readonly #offsets = new Map<string, number>()
  #hostUrls: Record<string, string> = {}
  #cluster: RunningCluster

  constructor(runtime: RuntimeName, realImage?: string) {
    this.#runtime = runtime
    this.#realImage = realImage
    const inPods = Object.keys(observerKeys).flatMap(name => this.#keysOf(name).map(key => `${name}.${key}`))
    const runtimeKeys =
      runtime === 'simulated'
        ? ['status.ready', 'status.start', 'status.time']
        : [...inPods, 'victim.start', 'host.nodePort', 'host.ingress']
    this.keys = [...apiKeys, ...runtimeKeys]
  }

  async start(port: number): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    const allowHostPorts = [(this.#server.address() as AddressInfo).port]
    const options = {
      'stand-in': { allowHostPorts },
      module: { allowHostPorts, images: [{ name: 'observer:1', url: observer }] },
      program: { images: [{ name: 'observer:1', command: [process.execPath, observer] }] },
      runc: { allowHostPorts, runtime: 'runc', mounts: [`${this.#folder}:/out`] },
      // Only the status shows that a node with simulated containers is down, and that takes the grace period.
      simulated: { runtime: 'simulated', nodeGraceMs: 6_000 }
    }[this.#runtime]
    fs.copyFileSync(observer, `${this.#folder}/observer.mjs`)
    this.#cluster = await startCluster({ port, nodes: 2, zones: ['a', 'b'], allowsAll: true, ...(options as object) })
    return this
  }

  readonly request: Backend['request'] = (method, path, body) => {
    const response = this.#cluster.client.request(
      method,
      path,
      body,
      method === 'PATCH' ? 'application/merge-patch+json' : undefined
    )
    const isObservation = method === 'GET' || path.endsWith('/written')
    return isObservation
      ? Promise.race([response, sleep(timeoutMs).then(() => Promise.reject(new Error('timed out')))])
      : response
  }

  inject(fault: object) {
    return this.#cluster.chaos.inject(fault as Fault)
  }

  async podSpec(name: string, port: number) {
    if (this.#runtime === 'simulated') return { containers: [{ name: 'main', image: 'nginx' }] }
    const isOnHost = this.#runtime === 'module' || this.#runtime === 'program'
    const variables = {
      ...(await this.#addressesFor(name)),
      KEYS: this.#keysOf(name).join(' '),
      PORT: port,
      OUTPUT: `${isOnHost ? this.#folder : '/out'}/${name}.log`
    }
    const volumes = [
      { name: 'config', configMap: { name: 'config' } },
      { name: 'scratch', emptyDir: {} },
      ...(isOnHost ? [] : [{ name: 'out', hostPath: { path: '/out', type: 'DirectoryOrCreate' } }])
    ]
    const main = {
      name: 'main',
      env: Object.entries(variables).map(([name, value]) => ({ name, value: String(value) })),
      volumeMounts: volumes.map(({ name }) => ({ name, mountPath: `/${name}` }))
    }
    if (isOnHost) return { volumes, containers: [{ ...main, image: 'observer:1' }] }
    if (this.#runtime === 'runc')
      return { volumes, containers: [{ ...main, image: this.#realImage, args: ['/out/observer.mjs'] }] }
    const server = {
      name: 'server',
      image: 'registry.k8s.io/e2e-test-images/agnhost:2.56',
      args: ['netexec', `--http-port=${port}`]
    }
    return { volumes, containers: [{ ...main, image: 'bash', command: ['bash', '-c', shellObserver] }, server] }
  }

  async observe() {
    const calls = Object.entries(this.#hostUrls).map(async ([key, url]) => [key, await call(url)] as const)
    await sleep(1_000)
    return [...(await Promise.all(calls)), ...Object.keys(observerKeys).flatMap(name => this.#newLines(name))]
  }

  async stop(): Promise<void> {
    await this.#cluster?.stop()
    this.#server.close().closeAllConnections()
    fs.rmSync(this.#folder, { recursive: true, force: true })
  }

  #keysOf(name: string): string[] {
    return observerKeys[name].split(' ').filter(key => !unavailable[this.#runtime]?.includes(key))
  }

  /**
   * Rejects until all addresses are assigned. Calls use IP addresses, so that a failed lookup is not mistaken for a
   * failed call.
   */
  async #addressesFor(name: string): Promise<Record<string, string>> {
    const isProgram = this.#runtime === 'program'
    const other = name === 'peer' ? 'victim' : 'peer'
    const { items } = await this.request('GET', `${core}/services`)
    const specOf = (service: string) => items.find(({ metadata }) => metadata.name === service).spec
    const urlOf = (service: string) =>
      isProgram ? `@${service.toUpperCase()}` : `http://${specOf(service).clusterIP}:${specOf(service).ports[0].port}/`
    const ingress = (await this.request('GET', `${ingresses}/all`)).status.loadBalancer.ingress[0].ip
    const direct =
      name === 'peer' ? 'victim-pods' : (await this.request('GET', `${core}/pods/peer`)).status.podIPs[0].ip
    const ingressPort = canBindLowPorts ? 80 : 50_080
    this.#hostUrls = {
      'host.nodePort': `http://127.0.0.1:${specOf('victim').ports[0].nodePort}/`,
      'host.ingress': `http://${ingress}:${ingressPort}${ingressPaths.victim}`
    }
    return {
      ...(name === 'peer' && this.#runtime === 'runc' && { ECHO: 'yes' }),
      ...(isProgram && { URL_lookup: `http://canary-pods:${ports.peer}/` }),
      PEER: direct,
      URL_service: urlOf(other),
      URL_neighbour: urlOf('neighbour'),
      URL_canary: urlOf('canary'),
      ...(!isProgram && {
        URL_direct: `http://${direct}:${ports[other]}/`,
        URL_ingress: `http://${ingress}${ingressPaths[other]}`
      }),
      URL_host: `http://${isProgram ? '127.0.0.1' : 'host.kabuki.internal'}:${(this.#server.address() as AddressInfo).port}/`
    }
  }

  #newLines(name: string): (readonly [string, string])[] {
    const onNode = `${this.#cluster.dataDir}/disks/worker-${name === 'peer' ? 2 : 1}/volumes/host-4740ae63/out`
    const file = `${this.#runtime === 'stand-in' ? onNode : this.#folder}/${name}.log`
    const text = fs.existsSync(file) ? fs.readFileSync(file, 'latin1') : ''
    const lines = text.slice(this.#offsets.get(name)).split('\n').slice(0, -1)
    this.#offsets.set(name, text.lastIndexOf('\n') + 1)
    return lines.map(line => {
      const [key, value] = line.split(' ')
      return [`${name}.${key}`, key === 'time' ? `${Math.round(Number(value) - Date.now() / 1000)}` : value]
    })
  }
}

const call = (url: string): Promise<string> =>
  new Promise(resolve =>
    get(url, { agent: false, signal: AbortSignal.timeout(1_000) }, response => {
      resolve(response.resume().statusCode === 200 ? 'ok' : 'failed')
    }).on('error', () => resolve('failed'))
  )
