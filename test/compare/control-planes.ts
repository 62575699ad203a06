// Starts a real control plane from the PATH and a kabuki on loopback, with the same certificate, users and address
// ranges. All their processes and files are removed when this process exits.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { existsSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { claimFreePort, freePort } from '../../lib/hosts/threads/free-port.js'
import { makeAuthority, makeLeaf } from '../../lib/io/crypto/node/x509/index.js'
import { onBoth, type Pair, Server } from './api-server-client.js'
import { version } from './version.js'

const kabuki = fileURLToPath(new URL('../../bundle/kabuki.js', import.meta.url))
const startMsMax = 180_000
const serviceRange = '--service-cluster-ip-range=10.96.0.0/16'

/**
 * Throws an Error that says what to install if a real program is not on the PATH, or is from another Kubernetes
 * version.
 */
export function requirePrograms(hasControllers: boolean): void {
  const programs = ['etcd', 'kube-apiserver', ...(hasControllers ? ['kube-controller-manager', 'kube-scheduler'] : [])]
  const folders = (process.env.PATH ?? '').split(delimiter)
  const missing = programs.filter(name => !folders.some(folder => existsSync(join(folder, name))))
  const advice = 'conda-forge has Kubernetes 1.34 as kubernetes-server, and Debian has etcd-server'
  if (missing.length > 0) throw new Error(`not on the PATH: ${missing.join(', ')}\n${advice}`)
  for (const name of programs.slice(1)) {
    const found = execFileSync(name, ['--version'], { encoding: 'utf8' }).trim()
    if (!found.includes(`v${version}.`))
      throw new Error(`${name} on the PATH is ${found}, not ${version}: set KABUKI_KUBERNETES_VERSION\n${advice}`)
  }
}

export class ControlPlanes {
  readonly #directory = mkdtempSync(join(tmpdir(), 'kabuki-compare-'))
  readonly #children = new Map<string, ChildProcess>()
  readonly #token = randomUUID()
  readonly #caPem: string

  constructor() {
    process.once('exit', () => this.stop())
    const period = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 86_400_000) }
    const authority = makeAuthority(period)
    const { certPem, keyPem } = makeLeaf(
      authority,
      { commonName: 'compare', organizations: [], hosts: ['127.0.0.1'] },
      period
    )
    const signer = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({
      type: 'pkcs8',
      format: 'pem'
    })
    const tokens = `${this.#token},admin,admin,"system:masters"\n`
    const files = {
      'ca.crt': authority.certPem,
      'server.crt': certPem,
      'server.key': keyPem,
      'signer.key': signer,
      'tokens.csv': tokens
    }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.#directory, name), text)
    this.#caPem = authority.certPem
  }

  /** Starts only etcd and kube-apiserver, and their replacements from `kabuki envtest --plain`. */
  async startApiServers(): Promise<Pair<Server>> {
    const assets = execFileSync(process.execPath, [kabuki, 'envtest', '--plain'], { encoding: 'utf8' }).trim()
    return await this.#ready([
      await this.#startApiServer('real', ''),
      await this.#startApiServer('kabuki', `${assets}/`)
    ])
  }

  /** Starts both control planes with all controllers and a scheduler, but without nodes. */
  async startClusters(): Promise<Pair<Server>> {
    const [real, ours] = [await this.#startApiServer('real', ''), await nextPort()]
    const sizeFlags = [
      '--nodes=0',
      '--stores=1',
      '--data-dir=kabuki-data',
      `--port=${ours}`,
      `--page-port=${await nextPort()}`
    ]
    this.#start('kabuki', process.execPath, [kabuki, 'up', ...sizeFlags, ...credentials, serviceRange])
    const servers = await this.#ready([real, ours])
    const cluster = { server: `https://127.0.0.1:${real}`, 'certificate-authority': 'ca.crt' }
    const kubeconfig = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'real',
      clusters: [{ name: 'real', cluster }],
      users: [{ name: 'real', user: { token: this.#token } }],
      contexts: [{ name: 'real', context: { cluster: 'real', user: 'real' } }]
    }
    writeFileSync(join(this.#directory, 'kubeconfig'), JSON.stringify(kubeconfig))
    const shared = [
      '--kubeconfig=kubeconfig',
      '--secure-port=0',
      '--leader-elect=false',
      '--kube-api-qps=500',
      '--kube-api-burst=500'
    ]
    const keys = [
      '--service-account-private-key-file=signer.key',
      '--root-ca-file=ca.crt',
      '--flex-volume-plugin-dir=plugins'
    ]
    this.#start('kube-controller-manager', 'kube-controller-manager', [...shared, ...keys])
    this.#start('kube-scheduler', 'kube-scheduler', shared)
    await onBoth(servers, server => this.#until(server, '/api/v1/namespaces/default/serviceaccounts/default'))
    return servers
  }

  stop(): void {
    for (const child of this.#children.values()) child.kill('SIGKILL')
    this.#children.clear()
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }

  /** Starts etcd and an API server, and returns the API server's port. */
  async #startApiServer(name: string, folder: string): Promise<number> {
    const [clients, peers, secure] = [
      `http://127.0.0.1:${await nextPort()}`,
      `http://127.0.0.1:${await nextPort()}`,
      await nextPort()
    ]
    this.#start(`${name}-etcd`, `${folder}etcd`, [
      ...[
        `--data-dir=${name}-etcd`,
        '--unsafe-no-fsync=true',
        `--listen-client-urls=${clients}`,
        `--advertise-client-urls=${clients}`
      ],
      ...[`--listen-peer-urls=${peers}`, `--initial-advertise-peer-urls=${peers}`, `--initial-cluster=default=${peers}`]
    ])
    await this.#wait(`${name}-etcd`, async () => (await fetch(`${clients}/health`)).ok)
    this.#start(`${name}-apiserver`, `${folder}kube-apiserver`, [
      ...[
        `--etcd-servers=${clients}`,
        '--bind-address=127.0.0.1',
        '--advertise-address=127.0.0.1',
        `--secure-port=${secure}`
      ],
      ...[
        '--endpoint-reconciler-type=none',
        '--authorization-mode=RBAC',
        '--allow-privileged',
        serviceRange,
        ...credentials
      ],
      ...['--service-account-key-file=signer.key', '--service-account-signing-key-file=signer.key'],
      '--service-account-issuer=https://kubernetes.default.svc.cluster.local'
    ])
    return secure
  }

  #start(name: string, program: string, flags: readonly string[]): void {
    const log = openSync(join(this.#directory, `${name}.log`), 'w')
    this.#children.set(name, spawn(program, flags, { cwd: this.#directory, stdio: ['ignore', log, log] }))
  }

  #ready(ports: Pair<number>): Promise<Pair<Server>> {
    return onBoth(ports, async at => {
      const server = new Server(`https://127.0.0.1:${at}`, {
        ca: this.#caPem,
        headers: { authorization: `Bearer ${this.#token}` }
      })
      await this.#until(server, '/readyz')
      await this.#until(server, '/apis/networking.k8s.io/v1/servicecidrs/kubernetes')
      return server
    })
  }

  #until(server: Server, path: string): Promise<void> {
    return this.#wait(path, async () => (await server.send({ method: 'GET', path })).status === 200)
  }

  async #wait(description: string, condition: () => Promise<boolean>): Promise<void> {
    for (const deadline = Date.now() + startMsMax; !(await condition().catch(() => false)); await sleep(200)) {
      const [dead] = [...this.#children].find(([, child]) => child.exitCode !== null || child.signalCode !== null) ?? []
      if (dead !== undefined)
        throw new Error(`${dead} ended:\n${readFileSync(join(this.#directory, `${dead}.log`), 'utf8').slice(-2000)}`)
      if (Date.now() > deadline) throw new Error(`no answer from ${description} within ${startMsMax / 1000} s`)
    }
  }
}

const credentials = ['--tls-cert-file=server.crt', '--tls-private-key-file=server.key', '--token-auth-file=tokens.csv']

/** These ports are below the system's ephemeral range, which starts at 32768. */
const ports = { claims: 21_400, first: 21_500, perRun: 20 }
let lastPort: number | undefined

/**
 * Returns the next free TCP port. A port looks free until its program has started, so each run claims its own range to
 * avoid collisions with concurrent runs.
 */
async function nextPort(): Promise<number> {
  lastPort ??= ports.first + ((await claimFreePort(ports.claims)).port - ports.claims) * ports.perRun
  lastPort = await freePort('127.0.0.1', lastPort + 1)
  return lastPort
}
