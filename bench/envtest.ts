// The `envtest` benchmark measures how long an operator's test waits for its control plane, and how much memory the
// control plane uses. It measures kabuki's envtest binaries, and also upstream's if KUBEBUILDER_ASSETS names their
// folder.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { ensurePki, freePort } from '../lib/hosts/threads/index.js'
import { warmUpMs } from './cluster-process.js'
import { median } from './measurement-rounds.js'
import { residentBytes } from './process-usage.js'
import type { Measurement, Scenario } from './scenario.js'

const rounds = 5
const concurrentCount = 10
const pollMs = 10
const timeoutMs = 60_000
const portFirst = 21_000

export const envtest: Scenario = {
  name: 'envtest',
  description: `etcd and kube-apiserver as envtest starts them; ${concurrentCount} such environments at once`,
  targets: [
    { measurement: 'start to ready', at: 'most', value: 800 },
    { measurement: 'stop', at: 'most', value: 200 },
    { measurement: 'memory', at: 'most', value: 130 },
    { measurement: `${concurrentCount} at once`, at: 'most', value: 8_000 }
  ],
  async run() {
    const command = fileURLToPath(new URL('../bundle/kabuki.js', import.meta.url))
    const ours = await measure(execFileSync(process.execPath, [command, 'envtest'], { encoding: 'utf8' }).trim())
    const upstream = process.env.KUBEBUILDER_ASSETS
    const peers = upstream === undefined ? undefined : await measure(upstream)
    return ours.map((measurement, index) => ({
      ...measurement,
      ...(peers && { peer: (peers[index] as Measurement).value })
    }))
  }
}

async function measure(assets: string): Promise<readonly Measurement[]> {
  const first = await Environment.start(assets)
  await sleep(warmUpMs) // kabuki writes its code caches meanwhile.
  await first.stop()
  const sequential: Environment[] = []
  for (let round = 0; round < rounds; round++) {
    const environment = await Environment.start(assets)
    await environment.stop()
    sequential.push(environment)
  }
  const startedMs = performance.now()
  const all = await Promise.all(Array.from({ length: concurrentCount }, () => Environment.start(assets)))
  const concurrentMs = performance.now() - startedMs
  await Promise.all(all.map(environment => environment.stop()))
  const medianOf = (select: (environment: Environment) => number): number => median(sequential.map(select))
  return [
    { name: 'start to ready', unit: 'ms', value: medianOf(({ readyMs }) => readyMs) },
    { name: 'stop', unit: 'ms', value: medianOf(({ stopMs }) => stopMs) },
    { name: 'memory', unit: 'MB resident', value: medianOf(({ bytes }) => bytes) / 1e6 },
    { name: `${concurrentCount} at once`, unit: 'ms', value: concurrentMs }
  ]
}

class Environment {
  readyMs = 0
  stopMs = 0
  bytes = 0
  readonly #directory = mkdtempSync(path.join(tmpdir(), 'kabuki-bench-'))
  readonly #children: { readonly child: ChildProcess; readonly ended: Promise<unknown> }[] = []

  static async start(assets: string): Promise<Environment> {
    const environment = new Environment()
    await environment.#start(assets)
    return environment
  }

  async #start(assets: string): Promise<void> {
    const certs = path.join(this.#directory, 'certs')
    mkdirSync(certs)
    const file = (name: string): string => path.join(certs, name)
    const { caPem, server } = await ensurePki({ directory: path.join(this.#directory, 'pki'), nowMs: Date.now() })
    writeFileSync(file('ca.crt'), caPem)
    writeFileSync(file('apiserver.crt'), server.certPem)
    writeFileSync(file('apiserver.key'), server.keyPem)
    const etcdPort = await nextFreePort()
    const port = await nextFreePort()
    const etcdUrl = `http://127.0.0.1:${etcdPort}`
    const peerUrl = `http://127.0.0.1:${await nextFreePort()}`
    const data = ['--data-dir', path.join(this.#directory, 'etcd'), '--unsafe-no-fsync=true']
    const urls = [
      `--listen-client-urls=${etcdUrl}`,
      `--advertise-client-urls=${etcdUrl}`,
      `--listen-peer-urls=${peerUrl}`
    ]
    const startedMs = performance.now()
    this.#spawn(path.join(assets, 'etcd'), [...data, ...urls])
    await waitUntilHealthy(done => http.get(`${etcdUrl}/health`, done))
    const tokenFlags = [
      `--service-account-key-file=${file('apiserver.crt')}`,
      `--service-account-signing-key-file=${file('apiserver.key')}`
    ]
    const certificateFlags = [
      `--cert-dir=${certs}`,
      `--client-ca-file=${file('ca.crt')}`,
      ...tokenFlags,
      `--service-account-issuer=https://127.0.0.1:${port}/`
    ]
    const addressFlags = [
      '--bind-address=127.0.0.1',
      `--secure-port=${port}`,
      `--etcd-servers=${etcdUrl}`,
      '--service-cluster-ip-range=10.0.0.0/24'
    ]
    this.#spawn(path.join(assets, 'kube-apiserver'), [
      ...addressFlags,
      ...certificateFlags,
      '--authorization-mode=RBAC',
      '--disable-admission-plugins=ServiceAccount'
    ])
    await waitUntilHealthy(done => https.get({ port, path: '/readyz', rejectUnauthorized: false, agent: false }, done))
    this.readyMs = performance.now() - startedMs
    this.bytes = this.#children.reduce((sum, { child }) => sum + residentBytes(child.pid as number), 0)
  }

  async stop(): Promise<void> {
    const startedMs = performance.now()
    for (const { child, ended } of this.#children.reverse()) {
      child.kill('SIGTERM')
      await ended
    }
    this.stopMs = performance.now() - startedMs
    rmSync(this.#directory, { recursive: true, force: true })
  }

  #spawn(program: string, args: readonly string[]): void {
    const child = spawn(program, args, { stdio: 'ignore' })
    this.#children.push({ child, ended: new Promise(resolve => child.once('exit', resolve)) })
  }
}

let portLast = Promise.resolve(portFirst)
/** Each search begins after the previous one, so that concurrent environments get different ports. */
function nextFreePort(): Promise<number> {
  portLast = portLast.then(port => freePort('127.0.0.1', port + 1))
  return portLast
}

async function waitUntilHealthy(
  sendRequest: (done: (response: http.IncomingMessage) => void) => http.ClientRequest
): Promise<void> {
  for (const untilMs = performance.now() + timeoutMs; performance.now() < untilMs; await sleep(pollMs)) {
    const isReady = await new Promise<boolean>(resolve => {
      sendRequest(response => resolve(response.resume().statusCode === 200)).on('error', () => resolve(false))
    })
    if (isReady) return
  }
  throw new Error(`not ready after ${timeoutMs / 1000} s`)
}
