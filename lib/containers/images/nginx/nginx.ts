// A stand-in for nginx that serves files and proxies requests. It reads its configuration at startup and on SIGHUP, and
// reads served files on every request. `configuration.ts` defines the supported directives, and any other is rejected
// at startup.

import { formatTime } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { Answer, Certificate, Image, Process, Running } from '../program.js'
import { accessLine } from '../web/welcome.js'
import { type Configuration, configurationOf } from './configuration.js'
import { imageFiles, mainFile } from './files.js'
import { destinationOf } from './proxy.js'
import { serve } from './server.js'
import { type Directive, Emergency, emergency, parseConfiguration } from './syntax.js'

/** In the real nginxhttps image, this script runs nginx and reloads it when the configuration changes. */
const reloader = '/home/auto-reload-nginx.sh'

export const nginx: Image = {
  repositories: ['docker.io/library/nginx', 'docker.io/nginxinc/nginx-unprivileged', 'registry.k8s.io/nginx', 'registry.k8s.io/nginx-slim'],
  entrypoint: ['/docker-entrypoint.sh'],
  cmd: ['nginx', '-g', 'daemon off;'],
  stopSignal: 'SIGQUIT',
  env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' },
  files: imageFiles,
  commands: ['nginx', 'nginx-debug'],
  program: { begin }
}

/** The image from the Kubernetes tutorial on Services, which serves HTTPS with a certificate from a Secret. */
export const nginxHttps: Image = {
  ...nginx,
  repositories: ['docker.io/bprashanth/nginxhttps', 'docker.io/ymqytw/nginxhttps'],
  entrypoint: [],
  cmd: [reloader]
}

const includesMax = 10
const signals: Readonly<Record<string, string>> = { reload: 'SIGHUP', quit: 'SIGQUIT', stop: 'SIGTERM' }

function begin(process: Process): Running | Flow<Running> {
  const { argv } = process
  const isEntry = argv[0] === '/docker-entrypoint.sh'
  const [command = '', ...options] = isEntry ? argv.slice(1) : argv
  if (command === reloader) return start(process, { file: mainFile, globals: 'daemon off;', isTest: false, isEntry })
  if (!['nginx', 'nginx-debug', '/usr/sbin/nginx'].includes(command)) {
    process.shell(isEntry ? argv.slice(1) : argv)
    return {}
  }
  const after = (name: string): string | undefined => (options.includes(name) ? options[options.indexOf(name) + 1] : undefined)
  const signal = getOwn(signals, after('-s') ?? '')
  if (options.includes('-v') || options.includes('-V')) process.err(`nginx version: nginx/${versionOf(process.image)}`)
  else if (signal !== undefined) process.signal(signal)
  else return start(process, { file: after('-c') ?? mainFile, globals: after('-g') ?? '', isTest: options.includes('-t'), isEntry })
  process.exit(0)
  return {}
}

interface Start {
  readonly file: string
  readonly globals: string
  readonly isTest: boolean
  readonly isEntry: boolean
}

function* start(process: Process, { file, globals, isTest, isEntry }: Start): Flow<Running> {
  if (isEntry) {
    yield* fillTemplates(process)
    process.out('/docker-entrypoint.sh: Configuration complete; ready for start up')
  }
  const read = function* (): Flow<Configuration | undefined> {
    try {
      return yield* configure(process, file, globals)
    } catch (error) {
      if (!(error instanceof Emergency)) throw error
      process.err(`nginx: [emerg] ${error.message}`)
      return undefined
    }
  }
  let configuration = yield* read()
  if (isTest) process.err(`nginx: configuration file ${file} test ${configuration === undefined ? 'failed' : 'is successful'}`)
  if (configuration === undefined || isTest) {
    process.exit(configuration === undefined ? 1 : 0)
    return {}
  }
  const notice = (text: string): void => process.err(`${timeOf(process)} [notice] 1#1: ${text}`)
  notice(`nginx/${versionOf(process.image)}`)
  notice('start worker processes')
  const secure = yield* certificatesOf(process, configuration)
  if (secure === undefined) {
    process.exit(1)
    return {}
  }
  const ports = new Set(configuration.servers.flatMap(({ listens }) => listens.map(listen => listen.port)))
  for (const port of ports) process.listenHttp(port, secure.get(port))
  let requestCount = 0
  return {
    ...(configuration.isDaemon && { isDaemon: true }),
    *http(request): Flow<Answer> {
      const { answer, logs } = yield* serve(configuration as Configuration, versionOf(process.image), process, request, requestCount++)
      if (logs) process.out(`${accessLine(request, answer, formatTime(process.nowMs))} "-"`)
      return answer
    },
    signal(signal) {
      if (signal === 'SIGHUP') {
        notice('signal 1 (SIGHUP) received, reconfiguring')
        process.run(reconfigure())
      } else if (signal === 'SIGTERM' || signal === 'SIGQUIT' || signal === 'SIGINT') {
        notice(signal === 'SIGQUIT' ? 'signal 3 (SIGQUIT) received, shutting down' : 'signal 15 (SIGTERM) received, exiting')
        process.exit(0)
      }
    }
  }
  // An invalid configuration is ignored. A reload does not change the listening ports.
  function* reconfigure(): Flow<void> {
    configuration = (yield* read()) ?? configuration
  }
}

/** Loads the certificate of the first server on each TLS port. If one is missing, this logs an error and returns undefined. */
function* certificatesOf(process: Process, { servers }: Configuration): Flow<ReadonlyMap<number, Certificate> | undefined> {
  const found = new Map<number, Certificate>()
  for (const { listens, scope } of servers) {
    for (const { port, at } of listens.filter(({ isSecure }) => isSecure)) {
      if (found.has(port)) continue
      const { cert, key } = scope.certificate
      const [certPem, keyPem] = [yield* textOf(process, cert), yield* textOf(process, key)]
      if (certPem !== undefined && keyPem !== undefined) found.set(port, { certPem, keyPem })
      else {
        const name = certPem === undefined ? cert : key
        const missing = `cannot load certificate "${name}": BIO_new_file() failed (No such file or directory)`
        process.err(
          `nginx: [emerg] ${name === '' ? `no "ssl_certificate" is defined for the "listen ... ssl" directive in ${at}` : missing}`
        )
        return undefined
      }
    }
  }
  return found
}

function* textOf(process: Process, path: string): Flow<string | undefined> {
  const entry = path === '' ? null : yield* process.look(path.startsWith('/') ? path : `/etc/nginx/${path}`)
  return entry?.kind === 'file' ? new TextDecoder().decode(entry.bytes) : undefined
}

function* configure(process: Process, file: string, globals: string): Flow<Configuration> {
  const directives = yield* included(process, file, 0)
  const configuration = configurationOf([...directives, ...parseConfiguration(globals, 'command line')])
  for (const { host, at } of hostsOf(directives)) {
    if (configuration.upstreams.has(host) || host.includes('$')) continue
    if ((yield* process.resolve(host)).length === 0) throw emergency(`host not found in upstream "${host}"`, at)
  }
  return configuration
}

/** Parses a configuration file, and replaces each `include` with the included directives. */
function* included(process: Process, file: string, depth: number): Flow<readonly Directive[]> {
  const entry = yield* process.look(file)
  if (entry?.kind !== 'file') throw emergency(`open() "${file}" failed (2: No such file or directory)`)
  if (depth > includesMax) throw emergency(`too many files include one another: "${file}"`)
  return yield* resolved(parseConfiguration(new TextDecoder().decode(entry.bytes), file))

  function* resolved(directives: readonly Directive[]): Flow<readonly Directive[]> {
    const found: Directive[] = []
    for (const directive of directives) {
      if (directive.name !== 'include') {
        found.push(directive.block === undefined ? directive : { ...directive, block: yield* resolved(directive.block) })
        continue
      }
      for (const name of yield* matching(process, directive.args[0] ?? '')) found.push(...(yield* included(process, name, depth + 1)))
    }
    return found
  }
}

function* matching(process: Process, pattern: string): Flow<readonly string[]> {
  const path = pattern.startsWith('/') ? pattern : `/etc/nginx/${pattern}`
  if (!path.includes('*')) return [path]
  const directory = path.slice(0, path.lastIndexOf('/'))
  const name = path.slice(directory.length + 1).replace(/[.+^${}()|[\]\\]/g, '\\$&')
  const entry = yield* process.look(directory)
  const names = entry?.kind === 'directory' ? entry.names : []
  return names
    .filter(one => !one.startsWith('.') && new RegExp(`^${name.replaceAll('*', '.*')}$`).test(one))
    .map(one => `${directory}/${one}`)
}

function* hostsOf(directives: readonly Directive[]): Generator<{ host: string; at: string }> {
  for (const { name, args, block, at } of directives) {
    const server = name === 'upstream' ? (block ?? []).filter(inner => inner.name === 'server') : []
    for (const inner of server) yield { host: (inner.args[0] ?? '').replace(/:\d+$/, ''), at: inner.at }
    if (name === 'proxy_pass') {
      const to = destinationOf(args[0] ?? '')
      if (to === undefined && !args[0]?.includes('$')) throw emergency('invalid URL prefix: kabuki proxies only to http://', at)
      if (to !== undefined) yield { host: to.host, at }
    } else if (name !== 'upstream' && block !== undefined) yield* hostsOf(block)
  }
}

/**
 * Like the image's entrypoint, this substitutes environment variables in `/etc/nginx/templates/NAME.template` and
 * writes the result to `conf.d/NAME`.
 */
function* fillTemplates(process: Process): Flow<void> {
  const entry = yield* process.look('/etc/nginx/templates')
  if (entry?.kind !== 'directory') return
  for (const name of entry.names.filter(one => one.endsWith('.template'))) {
    const template = yield* process.look(`/etc/nginx/templates/${name}`)
    if (template?.kind !== 'file') continue
    const text = new TextDecoder().decode(template.bytes).replace(/\$\{(\w+)\}|\$(\w+)/g, (whole, braced: string, bare: string) => {
      const variable = braced ?? bare
      return Object.hasOwn(process.env, variable) ? (process.env[variable] as string) : whole
    })
    yield* process.exec(['sh', '-c', 'cat > "$0"', `/etc/nginx/conf.d/${name.replace(/\.template$/, '')}`], writeTimeoutMs, text)
  }
}

const writeTimeoutMs = 5_000
const timeOf = ({ nowMs }: Process): string => formatTime(nowMs).replace(/-/g, '/').replace('T', ' ').replace('Z', '')

/** Returns the version in the image tag, or a default if it has none. */
const versionOf = (image: string): string => /:(\d+(?:\.\d+)*)/.exec(image)?.[1] ?? '1.29'
