// Runs a stand-in program without a container, and records its output, ports and exit codes.

import { argvOf, imageOf, type ProgramContext, type ProgramResponse } from '../../../../lib/containers/images/index.js'
import { isFlow } from '../../../../lib/containers/images/stand-in-program-interface.js'
import type { ShellFiles } from '../../../../lib/containers/shell/index.js'
import { imageEntryAt } from '../../../../lib/containers/stand-in/image-files.js'
import type { HttpRequest } from '../../../../lib/io/http/index.js'
import type { Flow } from '../../../../lib/runtime/actor/index.js'

/** Runs a flow that must finish without waiting. */
export function runSync<V extends object>(value: V | Flow<V>): V {
  if (!isFlow(value)) return value
  const step = value.next()
  if (step.done !== true) throw new Error('it waits')
  return step.value
}

export function runProgram(
  image: string,
  command?: string[],
  args?: string[],
  mounted: ShellFiles = {},
  env: ProgramContext['env'] = {}
) {
  const recorded = {
    out: [] as string[],
    exits: [] as number[],
    ports: [] as number[],
    socketEvents: [] as string[],
    shell: [] as string[],
    passedMs: 0
  }
  const program = imageOf(image, [])
  const pod = { namespace: 'ns', name: 'web-1', uid: 'u', node: 'worker-1', ip: '127.9.2.2', hostname: 'web-1' }
  const process: ProgramContext = {
    argv: argvOf(program, command, args),
    env,
    image,
    pod,
    container: 'app',
    declaredPorts: [{ port: 8080, name: 'webhook' }],
    mountPaths: Object.keys(mounted).map(path => path.replace(/\/[^/]*$/, '')),
    uid: 1000,
    cwd: '/www',
    mayEscalate: false,
    get nowMs() {
      return 1_800_000_000_000 + recorded.passedMs
    },
    out: line => void recorded.out.push(line),
    err: line => void recorded.out.push(line),
    exit: code => void recorded.exits.push(code),
    listenHttp: port => void recorded.ports.push(port),
    setCertificate: (port, { certPem }) => void recorded.socketEvents.push(`${port} shows ${certPem}`),
    listenGrpcHealth: port => void recorded.ports.push(port),
    listenWithFixedReply: (transport, port, bytes) =>
      void recorded.socketEvents.push(`${transport} ${port} ${new TextDecoder().decode(bytes)}`),
    listenSocket: (transport, port) => void recorded.socketEvents.push(`${transport} ${port}`),
    reportUsage: ({ milliCpu, memoryBytes }) => void recorded.out.push(`uses ${milliCpu} ${memoryBytes}`),
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *exchange({ host }, bytes) {
      return host === 'hello' ? bytes : undefined
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *certificate() {
      return { certPem: 'c', keyPem: 'k' }
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *issue() {
      return { certPem: 'c', keyPem: 'k', caPem: 'ca' }
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *inspectCertificate() {
      return 'no certificate'
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *token() {
      return 'secret'
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *verifySignature() {
      return true
    },
    shell: argv => void recorded.shell.push(...argv),
    module: () => undefined,
    signal: () => undefined,
    run: flow => void flow.next(),
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *resolve(name) {
      return name === 'hello' || name === 'down' ? ['127.9.0.5'] : []
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *fetch({ host, port, path, headers }) {
      const body = new TextEncoder().encode(`${headers.host} at ${host}:${port}${path}`)
      return host !== 'hello' ? undefined : { status: 200, headers: { 'content-type': 'text/plain' }, body }
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *exec(argv) {
      return {
        ok: true,
        value: { code: 0, stdout: new TextEncoder().encode(argv.join(' ')), stderr: new Uint8Array(), timedOut: false }
      }
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *readEntry(path) {
      return imageEntryAt({ ...program.files?.({ image, pod }), ...mounted }, path)
    },
    *open(path) {
      return (yield* this.readEntry(path)) ?? `open ${path}: no such file or directory`
    },
    // biome-ignore lint/correctness/useYield: a flow that need not wait.
    *write(path) {
      return `open ${path}: read-only file system`
    }
  }
  const running = runSync(program.program.start(process))
  const responseTo = (path: string, more: Partial<HttpRequest> = {}): ProgramResponse => {
    const request: HttpRequest = {
      id: 1,
      method: 'GET',
      path,
      headers: { 'user-agent': 'curl/8', host: 'web' },
      body: new Uint8Array(0),
      client: null,
      remoteAddress: '127.9.2.1',
      localAddress: '127.9.2.2',
      ...more
    }
    return runSync(running.http?.(request) ?? { status: 0, body: '' })
  }
  const get = (path: string, more: Partial<HttpRequest> = {}): string => {
    const response = responseTo(path, more)
    return `${response.status} ${typeof response.body === 'string' ? response.body : new TextDecoder().decode(response.body)}`
  }
  return { recorded, running, get, responseTo }
}

export const agnhost = 'registry.k8s.io/e2e-test-images/agnhost:2.55'
