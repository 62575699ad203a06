// Runs an apiserver on in-memory stores for tests. Tests reach it by actor message, as any user, or over HTTPS.

import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type ApiserverArgs, apiserver } from '../../../../actors/apiserver.js'
import { kubectlPath, missingClient } from '../../../../build/kubectl-helm-binaries.js'
import { writeKubeconfig } from '../../../../lib/hosts/threads/pki/kubeconfig.js'
import { ensurePki, type Pki } from '../../../../lib/hosts/threads/pki/pki.js'
import { createCryptoPort } from '../../../../lib/io/crypto/node/port.js'
import { createHttpPort } from '../../../../lib/io/http/node/port.js'
import { createProcessPort } from '../../../../lib/io/process/node/port.js'
import { createResourcesPort } from '../../../../lib/io/resources/node/port.js'
import type { ApiServer } from '../../../../lib/kubernetes/apiserver/index.js'
import type { ApiProtocol, ApiRequest, ApiResponse } from '../../../../lib/kubernetes/client/index.js'
import {
  type Actor,
  type AnyActor,
  ask,
  type Outcome,
  open,
  type PortFactory,
  type Ref,
  type Source,
  sleep
} from '../../../../lib/runtime/actor/index.js'
import type { StoreRef } from '../../../../lib/store/storage/index.js'
import { TestHost } from './fixture-actor-host.js'
import { MemoryStore, memberActor } from './fixture-store.js'

/** The reason to skip tests that need the real kubectl, or false if it is available. */
export const noKubectl = missingClient('kubectl')

export interface TestResponse {
  readonly status: number
  readonly body: any
}

/** Collects the events of a watch as they arrive. */
export class TestWatch {
  readonly events: { type: string; object: any }[] = []
  ended: string | undefined
  rejection: TestResponse | undefined
  close = (): void => undefined

  get types(): string[] {
    return this.events.map(event => `${event.type} ${event.object?.metadata?.name ?? ''}`.trim())
  }
}

interface CallerProtocol {
  call(job: { path: string; request: ApiRequest; done: (outcome: Outcome<ApiResponse>) => void; to: string }): void
  watch(job: { request: ApiRequest; watching: TestWatch; to: string; slow: boolean }): void
}

const caller: Actor<CallerProtocol, void, null> = {
  name: 'caller',
  init: () => null,
  on: {
    *call(_ctx, _state, { request, done, to }) {
      done(yield* ask(to as Ref<ApiProtocol>, 60_000, 'request', request))
    },
    *watch(_ctx, _state, { request, watching: testWatch, to, slow }) {
      const opened: Outcome<Source<Uint8Array>> = yield* open(
        to as Ref<ApiProtocol>,
        60_000,
        'watch',
        request,
        slow ? 2 : 256
      )
      if (!opened.ok) {
        const { code, detail } = opened.error
        const body = detail.startsWith('{') ? JSON.parse(detail) : detail
        testWatch.rejection = { status: code === 'status' ? body.code : 0, body }
        return
      }
      testWatch.close = () => opened.value.close()
      if (slow) yield* sleep('monotonic', 300)
      for (;;) {
        const batch = yield* opened.value.next()
        if (batch.kind === 'items') {
          for (const item of batch.items) {
            const lines = Buffer.from(item).toString().split('\n')
            for (const line of lines) if (line !== '') testWatch.events.push(JSON.parse(line))
          }
        } else if (batch.kind !== 'idle') {
          testWatch.ended = batch.kind === 'failed' ? `failed: ${batch.error.code}` : 'end'
          return
        }
      }
    }
  }
}

export interface ClusterOptions {
  readonly members?: number
  readonly listen?: boolean
  readonly port?: number
  readonly ports?: Readonly<Record<string, PortFactory>>
  readonly listedTokens?: ApiserverArgs['listedTokens']
  readonly settings?: ApiserverArgs['settings']
  readonly storeTiming?: ApiserverArgs['storeTiming']
  readonly gates?: ApiserverArgs['gates']
  readonly admissionPlugins?: readonly string[]
  readonly ranges?: ApiserverArgs['ranges']
  readonly limits?: ApiserverArgs['limits']
}

export class TestCluster {
  readonly host: TestHost
  readonly store = new MemoryStore()
  readonly directory = mkdtempSync(join(tmpdir(), 'kabuki-server-'))
  readonly stores: readonly StoreRef[]
  pki: Pki | undefined
  readonly #serverArgs: Pick<
    ApiserverArgs,
    'listedTokens' | 'settings' | 'gates' | 'admissionPlugins' | 'ranges' | 'limits'
  >
  port = 0
  /** The apiserver instances, for tests of internal state that the API does not expose. */
  readonly servers: ApiServer[] = []
  readonly #callers = new Set<string>()

  private constructor({
    members = 1,
    ports = {},
    listedTokens = [],
    settings,
    gates,
    ranges,
    limits,
    storeTiming,
    admissionPlugins = []
  }: ClusterOptions) {
    this.#serverArgs = {
      storeTiming,
      listedTokens,
      settings,
      limits,
      ...(gates && { gates }),
      ...(ranges && { ranges }),
      admissionPlugins
    }
    this.host = new TestHost({
      http: createHttpPort(),
      process: createProcessPort(),
      resources: createResourcesPort(),
      secrets: createCryptoPort(),
      ...ports
    })
    this.stores = Array.from({ length: members }, (_, index) => `control-${index}/store` as StoreRef)
  }

  static async start(options: ClusterOptions = {}): Promise<TestCluster> {
    const { members = 1, listen = false, port = 0 } = options
    const cluster = new TestCluster(options)
    for (let index = 0; index < members; index++) cluster.startMember(index)
    if (listen) cluster.pki = await ensurePki({ directory: join(cluster.directory, 'pki'), nowMs: Date.now() })
    cluster.startServer(0, listen ? port : undefined)
    await cluster.until('ready', () => cluster.facts('control-0/apiserver').ready === true)
    if (listen) cluster.port = cluster.facts('control-0/apiserver').port as number
    return cluster
  }

  startMember(index: number): void {
    this.host.start(`control-${index}/store`, memberActor, this.store)
  }

  startServer(index: number, port?: number, overrides: Partial<ApiserverArgs> = {}): void {
    const { pki } = this
    const args: ApiserverArgs = {
      stores: this.stores,
      ...this.#serverArgs,
      ...overrides,
      ...(port === undefined || pki === undefined
        ? {}
        : {
            listen: {
              address: '127.0.0.1',
              port,
              tls: { certPem: pki.server.certPem, keyPem: pki.server.keyPem, clientCaPem: pki.caPem }
            }
          })
    }
    const instrumented: typeof apiserver = {
      ...apiserver,
      init: (ctx, initArgs) => {
        const state = apiserver.init(ctx, initArgs) as { server: ApiServer }
        this.servers[index] = state.server
        return state
      }
    }
    this.host.start(`control-${index}/apiserver`, instrumented, args)
  }

  facts(address: string): Readonly<Record<string, unknown>> {
    return this.host.dispatcher.metrics().find(actor => actor.address === address)?.facts ?? {}
  }

  kubeconfig(): string {
    const path = join(this.directory, 'kubeconfig')
    const pki = this.pki as Pki
    writeKubeconfig(path, {
      cluster: 'kabuki',
      user: 'kubernetes-admin',
      server: `https://127.0.0.1:${this.port}`,
      caPem: pki.caPem,
      client: pki.admin
    })
    return path
  }

  /** Runs the real kubectl and returns its standard output and standard error. */
  kubectl(
    args: readonly string[],
    { cwd, input = '', env: variables }: { readonly cwd?: string; readonly input?: string; readonly env?: object } = {}
  ): Promise<string> {
    // Garbage collection would take a third of the CPU time of this short-lived process.
    const env = { HOME: this.directory, GOGC: 'off', ...variables }
    return new Promise(resolve => {
      const fullArgs = [`--kubeconfig=${this.kubeconfig()}`, ...args]
      execFile(kubectlPath(), fullArgs, { cwd, env }, (_error, out, err) => resolve(out + err)).stdin?.end(input)
    })
  }

  /** Sends a request by message, as the actor with the address `from`. */
  request(
    request: Omit<ApiRequest, 'body'> & { body?: unknown },
    from = 'root/test',
    server = 0,
    parse = JSON.parse
  ): Promise<TestResponse> {
    const { body, ...rest } = request
    const bytes =
      body === undefined ? {} : { body: Buffer.from(typeof body === 'string' ? body : JSON.stringify(body)) }
    return new Promise((resolve, reject) => {
      const done = (outcome: Outcome<ApiResponse>): void => {
        if (!outcome.ok) return reject(new Error(`${outcome.error.code}: ${outcome.error.detail}`))
        const text = Buffer.from(outcome.value.body).toString()
        resolve({ status: outcome.value.status, body: text.startsWith('{') ? parse(text) : text })
      }
      this.#tell(from, 'call', { request: { ...rest, ...bytes }, done, to: `control-${server}/apiserver` })
    })
  }

  get = (path: string, from?: string): Promise<TestResponse> => this.request({ method: 'GET', path }, from)
  post = (path: string, body: unknown, from?: string): Promise<TestResponse> =>
    this.request({ method: 'POST', path, body }, from)
  put = (path: string, body: unknown, from?: string): Promise<TestResponse> =>
    this.request({ method: 'PUT', path, body }, from)
  remove = (path: string, body?: unknown, from?: string): Promise<TestResponse> =>
    this.request({ method: 'DELETE', path, body }, from)
  patch = (path: string, type: string, body: unknown, from?: string): Promise<TestResponse> =>
    this.request({ method: 'PATCH', path, contentType: `application/${type}`, body }, from)

  watch(
    path: string,
    options: { from?: string; server?: number; slow?: boolean } & Pick<ApiRequest, 'heads' | 'light'> = {}
  ): TestWatch {
    const testWatch = new TestWatch()
    const { from = 'root/test', server = 0, slow = false, ...form } = options
    this.#tell(from, 'watch', {
      request: { method: 'GET', path, ...form },
      watching: testWatch,
      to: `control-${server}/apiserver`,
      slow
    })
    return testWatch
  }

  /** Creates the service account that pods in `default` need. A controller normally does this, but none runs here. */
  async createDefaultServiceAccount(): Promise<void> {
    const account = { metadata: { name: 'default' } }
    await this.until(
      'the default service account is created',
      async () => (await this.post('/api/v1/namespaces/default/serviceaccounts', account)).status === 201
    )
  }

  async until(description: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = performance.now() + 60_000
    while (!(await condition())) {
      if (performance.now() > deadline) throw new Error(`never: ${description}`)
      await new Promise(resolve => setImmediate(resolve))
    }
  }

  /** Waits for pending actor turns to run. */
  async settle(): Promise<void> {
    for (let turn = 0; turn < 20; turn++) await new Promise(resolve => setImmediate(resolve))
  }

  close(): void {
    this.host.close()
    rmSync(this.directory, { recursive: true, force: true })
  }

  #tell(from: string, type: string, body: unknown): void {
    if (!this.#callers.has(from)) {
      this.#callers.add(from)
      this.host.start(from, caller as unknown as AnyActor)
    }
    this.host.dispatcher.deliver({ kind: 'tell', from, to: from, incarnation: 0, id: 0, type, body, count: 0 })
    this.host.scheduleDrain()
  }
}

export const fixture = (name: string): string => readFileSync(name, 'utf8')
