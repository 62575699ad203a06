// Runs upstream's control plane on loopback, if its binaries are on the PATH. It starts etcd and kube-apiserver, and
// optionally kube-scheduler and kube-controller-manager.
//
// By default it is configured for speed, with no request limits, no auditing and a single etcd member. The binaries are
// available from conda-forge (`kubernetes-server`, `etcd`).

import { type ChildProcess, type IOType, type StdioOptions, spawn, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ensurePki, freePort, type Pki, writeKubeconfig } from '../lib/hosts/threads/index.js'
import { credentialsOf, HttpLoad } from './http-load.js'
import { processCpuMs } from './process-usage.js'

export const upstreamScheduler = 'kube-scheduler'
const upstreamServer = 'kube-apiserver'
const logName = 'kube-apiserver.log'
const etcdFolder = 'etcd'
const portFirst = 33_000
const portSpan = 1_000
const readyTimeoutMs = 180_000
const pollMs = 50

/** A limit in requests per second that is too high for any client to reach. */
export const unlimitedRate = 5_000

const withoutPort = ['--secure-port=0', '--authentication-skip-lookup']
const clientOptions = (kubeconfig: string): string[] => [
  `--kubeconfig=${kubeconfig}`,
  '--leader-elect=false',
  `--kube-api-qps=${unlimitedRate}`,
  `--kube-api-burst=${unlimitedRate}`,
  ...withoutPort
]

export const isInstalled = (program: string): boolean => spawnSync(program, ['--version']).status === 0

export const hasUpstream = (): boolean => isInstalled('etcd') && isInstalled(upstreamServer)

/** Starts kube-scheduler with its client rate limit effectively disabled. */
export const startScheduler = (kubeconfig: string): ChildProcess =>
  spawn(upstreamScheduler, clientOptions(kubeconfig), { stdio: 'ignore' })

export class UpstreamControlPlane {
  readonly kubeconfig: string
  readonly etcdServers: string
  /** The time from launching the processes until the API server reported that it was ready. */
  readyMs = Number.NaN
  readonly #children: ChildProcess[]
  readonly #directory: string
  readonly #kill = (): void => this.signal('SIGKILL')

  private constructor(directory: string, etcdServers: string, children: ChildProcess[]) {
    this.etcdServers = etcdServers
    this.#directory = directory
    this.kubeconfig = path.join(directory, 'kubeconfig')
    this.#children = children
    process.once('exit', this.#kill) // This also cleans up if the benchmark crashes.
  }

  /**
   * Returns undefined if the binaries are not on the PATH. If `etcdServers` is set, no etcd is started. With
   * `hasDefaults`, the API server keeps its flow control and all of its admission plugins. etcd starts with a copy of
   * the folder `etcdData`.
   */
  static async start({
    hasControllers = false,
    controllerOptions = [] as string[],
    etcdServers = '',
    etcdData = '',
    hasDefaults = false,
    serverOptions: extraOptions = [] as string[]
  } = {}): Promise<UpstreamControlPlane | undefined> {
    if (!hasUpstream()) return undefined
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-upstream-'))
    if (etcdData !== '') fs.cpSync(etcdData, path.join(directory, etcdFolder), { recursive: true })
    const ports: number[] = []
    for (
      let port = portFirst + Math.floor(Math.random() * portSpan);
      ports.length < 3;
      port = (ports.at(-1) as number) + 1
    )
      ports.push(await freePort('127.0.0.1', port))
    const [api = 0, client = 0, peer = 0] = ports
    const pki = ensurePki({ directory: path.join(directory, 'pki'), nowMs: Date.now() })
    const server = `https://127.0.0.1:${api}`
    const stdio: StdioOptions = ['ignore', 'ignore', fs.openSync(path.join(directory, logName), 'w')]
    // Without controllers, no ServiceAccounts are created.
    const admission = hasControllers ? [] : ['--disable-admission-plugins=ServiceAccount']
    const tuning = hasDefaults ? [] : [...unlimitedServerOptions, ...admission]
    const etcd = etcdServers || `http://127.0.0.1:${client}`
    const startedMs = performance.now()
    const upstream = new UpstreamControlPlane(directory, etcd, [
      ...(etcdServers === ''
        ? [spawn('etcd', etcdOptions(directory, etcd, `http://127.0.0.1:${peer}`), { stdio: 'ignore' })]
        : []),
      spawn(upstreamServer, [...serverOptions(directory, pki, api, etcd), ...tuning, ...extraOptions], { stdio })
    ])
    writeKubeconfig(upstream.kubeconfig, {
      cluster: 'upstream',
      user: 'admin',
      server,
      caPem: pki.caPem,
      client: pki.admin
    })
    try {
      await upstream.#waitUntilReady()
      upstream.readyMs = performance.now() - startedMs
      if (hasControllers) upstream.#startControllers(controllerOptions)
      return upstream
    } catch (error) {
      await upstream.stop()
      throw error
    }
  }

  /** The processes that are still running. */
  get pids(): number[] {
    return this.#children.flatMap(({ pid, exitCode, signalCode }) =>
      pid === undefined || exitCode !== null || signalCode !== null ? [] : pid
    )
  }

  get directory(): string {
    return this.#directory
  }

  get etcdData(): string {
    return path.join(this.#directory, etcdFolder)
  }

  cpuMs(): number {
    return this.pids.reduce((sum, pid) => sum + processCpuMs(pid), 0)
  }

  signal(signal: NodeJS.Signals): void {
    for (const child of this.#children) child.kill(signal)
  }

  /** Starts a scheduler, which `stop` kills if it is still running. */
  startScheduler(): ChildProcess {
    const child = startScheduler(this.kubeconfig)
    this.#children.push(child)
    return child
  }

  /** Starts a program that takes `--kubeconfig`. It counts as part of the control plane, and `stop` kills it. */
  startClient(
    program: string,
    options: readonly string[],
    { env = process.env, stdout = 'ignore' as IOType } = {}
  ): ChildProcess {
    const stdio: StdioOptions = ['ignore', stdout, 'ignore']
    const child = spawn(program, [`--kubeconfig=${this.kubeconfig}`, ...options], { env, stdio })
    this.#children.push(child)
    return child
  }

  /** Starts the controller manager and the scheduler with their default rate limits. */
  startDefaultControllers(options: readonly string[] = []): void {
    this.startClient('kube-controller-manager', [...withoutPort, this.#pluginsOption, ...options])
    this.startClient(upstreamScheduler, [...withoutPort, ...options])
  }

  async stop(): Promise<void> {
    await Promise.all(this.#children.map(killAndWait))
    process.off('exit', this.#kill)
    fs.rmSync(this.#directory, { recursive: true, force: true })
  }

  get #pluginsOption(): string {
    return `--flex-volume-plugin-dir=${path.join(this.#directory, 'volume-plugins')}`
  }

  #startControllers(extraOptions: readonly string[]): void {
    const options = [...clientOptions(this.kubeconfig), this.#pluginsOption]
    this.#children.push(spawn('kube-controller-manager', [...options, ...extraOptions], { stdio: 'ignore' }))
  }

  async #waitUntilReady(): Promise<void> {
    const server = this.#children.at(-1)
    for (
      const untilMs = performance.now() + readyTimeoutMs;
      performance.now() < untilMs && server?.exitCode === null;
      await sleep(pollMs)
    ) {
      const load = new HttpLoad(credentialsOf(this.kubeconfig), 1)
      const status = await load.request('GET', '/readyz').then(
        response => response.status,
        () => 0 // The server is not listening yet.
      )
      load.close()
      if (status === 200) return
    }
    const log = fs.readFileSync(path.join(this.#directory, logName), 'utf8').trimEnd().split('\n')
    throw new Error(`kube-apiserver did not get ready: ${log.at(-1)}`)
  }
}

/** Runs `use` on a new API server, and stops the server even if `use` throws. Check `hasUpstream` first. */
export async function withUpstream<R>(
  use: (upstream: UpstreamControlPlane) => Promise<R>,
  etcdServers = ''
): Promise<R> {
  const upstream = (await UpstreamControlPlane.start({ etcdServers })) as UpstreamControlPlane
  try {
    return await use(upstream)
  } finally {
    await upstream.stop()
  }
}

export async function killAndWait(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null || child.pid === undefined) return
  const ended = new Promise(resolve => child.once('exit', resolve))
  child.kill('SIGKILL')
  await ended
}

const etcdOptions = (directory: string, clients: string, peers: string): string[] => [
  `--data-dir=${path.join(directory, etcdFolder)}`,
  `--listen-client-urls=${clients}`,
  `--advertise-client-urls=${clients}`,
  `--listen-peer-urls=${peers}`,
  `--initial-advertise-peer-urls=${peers}`,
  `--initial-cluster=default=${peers}`
]

function serverOptions(directory: string, { caPem, server }: Pki, port: number, etcd: string): string[] {
  const file = (name: string, text: string): string => {
    const filePath = path.join(directory, name)
    fs.writeFileSync(filePath, text, { mode: 0o600 })
    return filePath
  }
  const [certificate, key] = [file('server.crt', server.certPem), file('server.key', server.keyPem)]
  return [
    `--etcd-servers=${etcd}`,
    `--secure-port=${port}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    `--cert-dir=${path.join(directory, 'certificates')}`,
    `--tls-cert-file=${certificate}`,
    `--tls-private-key-file=${key}`,
    `--client-ca-file=${file('ca.crt', caPem)}`,
    '--service-account-issuer=https://localhost',
    `--service-account-key-file=${certificate}`,
    `--service-account-signing-key-file=${key}`,
    '--service-cluster-ip-range=10.0.0.0/24',
    '--authorization-mode=RBAC'
  ]
}

const unlimitedServerOptions = [
  '--enable-priority-and-fairness=false',
  '--http2-max-streams-per-connection=4096', // A thousand watchers share four connections.
  '--max-requests-inflight=0',
  '--max-mutating-requests-inflight=0'
]
