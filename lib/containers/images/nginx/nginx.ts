// A stand-in for nginx that serves files and proxies requests. It reads its configuration at startup and on SIGHUP, and
// reads served files on every request. `configuration.ts` lists the directives that are supported or ignored. Any other
// directive is rejected at startup.

import { formatTime } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type {
  Certificate,
  Image,
  ProgramContext,
  ProgramHandlers,
  ProgramResponse
} from '../stand-in-program-interface.js'
import { formatAccessLog } from '../web/default-pages.js'
import { ConfigError, configError, type Directive, parseConfiguration } from './config-parser.js'
import { buildConfig, type NginxConfig } from './configuration.js'
import { imageFiles, mainConfigFile } from './default-image-files.js'
import { serve } from './handle-request.js'
import { parseProxyUrl } from './proxy.js'

/** In the real nginxhttps image, this script runs nginx and reloads it when the configuration changes. */
const autoReloadScript = '/home/auto-reload-nginx.sh'

export const nginx: Image = {
  repositories: [
    'docker.io/library/nginx',
    'docker.io/nginxinc/nginx-unprivileged',
    'registry.k8s.io/nginx',
    'registry.k8s.io/nginx-slim'
  ],
  entrypoint: ['/docker-entrypoint.sh'],
  cmd: ['nginx', '-g', 'daemon off;'],
  stopSignal: 'SIGQUIT',
  env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' },
  files: imageFiles,
  commands: ['nginx', 'nginx-debug'],
  program: { start: runCommand }
}

/** The image from the Kubernetes tutorial on Services, which serves HTTPS with a certificate from a Secret. */
export const nginxHttps: Image = {
  ...nginx,
  repositories: ['docker.io/bprashanth/nginxhttps', 'docker.io/ymqytw/nginxhttps'],
  entrypoint: [],
  cmd: [autoReloadScript]
}

const includeDepthMax = 10
const signals: Readonly<Record<string, string>> = { reload: 'SIGHUP', quit: 'SIGQUIT', stop: 'SIGTERM' }

function runCommand(process: ProgramContext): ProgramHandlers | Flow<ProgramHandlers> {
  const { argv } = process
  const viaEntrypoint = argv[0] === '/docker-entrypoint.sh'
  const [command = '', ...options] = viaEntrypoint ? argv.slice(1) : argv
  if (command === autoReloadScript)
    return start(process, { file: mainConfigFile, globals: 'daemon off;', isTest: false, viaEntrypoint })
  if (!['nginx', 'nginx-debug', '/usr/sbin/nginx'].includes(command)) {
    process.shell(viaEntrypoint ? argv.slice(1) : argv)
    return {}
  }
  const optionValue = (name: string): string | undefined =>
    options.includes(name) ? options[options.indexOf(name) + 1] : undefined
  const signal = getOwn(signals, optionValue('-s') ?? '')
  if (options.includes('-v') || options.includes('-V')) process.err(`nginx version: nginx/${versionOf(process.image)}`)
  else if (signal !== undefined) process.signal(signal)
  else
    return start(process, {
      file: optionValue('-c') ?? mainConfigFile,
      globals: optionValue('-g') ?? '',
      isTest: options.includes('-t'),
      viaEntrypoint
    })
  process.exit(0)
  return {}
}

interface StartOptions {
  readonly file: string
  readonly globals: string
  readonly isTest: boolean
  readonly viaEntrypoint: boolean
}

function* start(
  process: ProgramContext,
  { file, globals, isTest, viaEntrypoint }: StartOptions
): Flow<ProgramHandlers> {
  if (viaEntrypoint) {
    yield* fillTemplates(process)
    process.out('/docker-entrypoint.sh: Configuration complete; ready for start up')
  }
  const read = function* (): Flow<NginxConfig | undefined> {
    try {
      return yield* loadConfig(process, file, globals)
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error
      process.err(`nginx: [emerg] ${error.message}`)
      return undefined
    }
  }
  let configuration = yield* read()
  if (isTest)
    process.err(`nginx: configuration file ${file} test ${configuration === undefined ? 'failed' : 'is successful'}`)
  if (configuration === undefined || isTest) {
    process.exit(configuration === undefined ? 1 : 0)
    return {}
  }
  const notice = (text: string): void => process.err(`${formatLogTime(process)} [notice] 1#1: ${text}`)
  notice(`nginx/${versionOf(process.image)}`)
  notice('start worker processes')
  const certificates = yield* loadCertificates(process, configuration)
  if (certificates === undefined) {
    process.exit(1)
    return {}
  }
  const ports = new Set(configuration.servers.flatMap(({ listens }) => listens.map(listen => listen.port)))
  for (const port of ports) process.listenHttp(port, certificates.get(port))
  let requestCount = 0
  return {
    ...(configuration.isDaemon && { isDaemon: true }),
    *http(request): Flow<ProgramResponse> {
      const { response, logs } = yield* serve(
        configuration as NginxConfig,
        versionOf(process.image),
        process,
        request,
        requestCount++
      )
      if (logs) process.out(`${formatAccessLog(request, response, formatTime(process.nowMs))} "-"`)
      return response
    },
    signal(signal) {
      if (signal === 'SIGHUP') {
        notice('signal 1 (SIGHUP) received, reconfiguring')
        process.run(reconfigure())
      } else if (signal === 'SIGTERM' || signal === 'SIGQUIT' || signal === 'SIGINT') {
        notice(
          signal === 'SIGQUIT' ? 'signal 3 (SIGQUIT) received, shutting down' : 'signal 15 (SIGTERM) received, exiting'
        )
        process.exit(0)
      }
    }
  }
  // An invalid configuration is ignored. A reload does not change the listening ports.
  function* reconfigure(): Flow<void> {
    configuration = (yield* read()) ?? configuration
  }
}

/**
 * Loads the certificate of the first server on each TLS port. If one is missing, this logs an error and returns
 * undefined.
 */
function* loadCertificates(
  process: ProgramContext,
  { servers }: NginxConfig
): Flow<ReadonlyMap<number, Certificate> | undefined> {
  const found = new Map<number, Certificate>()
  for (const { listens, scope } of servers) {
    for (const { port, at } of listens.filter(({ isSecure }) => isSecure)) {
      if (found.has(port)) continue
      const { cert, key } = scope.certificate
      const [certPem, keyPem] = [yield* readTextFile(process, cert), yield* readTextFile(process, key)]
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

function* readTextFile(process: ProgramContext, path: string): Flow<string | undefined> {
  const entry = path === '' ? null : yield* process.readEntry(path.startsWith('/') ? path : `/etc/nginx/${path}`)
  return entry?.kind === 'file' ? new TextDecoder().decode(entry.bytes) : undefined
}

function* loadConfig(process: ProgramContext, file: string, globals: string): Flow<NginxConfig> {
  const directives = yield* readWithIncludes(process, file, 0)
  const configuration = buildConfig([...directives, ...parseConfiguration(globals, 'command line')])
  for (const { host, at } of upstreamHosts(directives)) {
    if (configuration.upstreams.has(host) || host.includes('$')) continue
    if ((yield* process.resolve(host)).length === 0) throw configError(`host not found in upstream "${host}"`, at)
  }
  return configuration
}

/** Parses a configuration file, and replaces each `include` with the included directives. */
function* readWithIncludes(process: ProgramContext, file: string, depth: number): Flow<readonly Directive[]> {
  const entry = yield* process.readEntry(file)
  if (entry?.kind !== 'file') throw configError(`open() "${file}" failed (2: No such file or directory)`)
  if (depth > includeDepthMax) throw configError(`too many files include one another: "${file}"`)
  return yield* expandIncludes(parseConfiguration(new TextDecoder().decode(entry.bytes), file))

  function* expandIncludes(directives: readonly Directive[]): Flow<readonly Directive[]> {
    const found: Directive[] = []
    for (const directive of directives) {
      if (directive.name !== 'include') {
        found.push(
          directive.block === undefined ? directive : { ...directive, block: yield* expandIncludes(directive.block) }
        )
        continue
      }
      for (const name of yield* expandGlob(process, directive.args[0] ?? ''))
        found.push(...(yield* readWithIncludes(process, name, depth + 1)))
    }
    return found
  }
}

function* expandGlob(process: ProgramContext, pattern: string): Flow<readonly string[]> {
  const path = pattern.startsWith('/') ? pattern : `/etc/nginx/${pattern}`
  if (!path.includes('*')) return [path]
  const directory = path.slice(0, path.lastIndexOf('/'))
  const name = path.slice(directory.length + 1).replace(/[.+^${}()|[\]\\]/g, '\\$&')
  const entry = yield* process.readEntry(directory)
  const names = entry?.kind === 'directory' ? entry.names : []
  return names
    .filter(fileName => !fileName.startsWith('.') && new RegExp(`^${name.replaceAll('*', '.*')}$`).test(fileName))
    .map(fileName => `${directory}/${fileName}`)
}

function* upstreamHosts(directives: readonly Directive[]): Generator<{ host: string; at: string }> {
  for (const { name, args, block, at } of directives) {
    const server = name === 'upstream' ? (block ?? []).filter(inner => inner.name === 'server') : []
    for (const inner of server) yield { host: (inner.args[0] ?? '').replace(/:\d+$/, ''), at: inner.at }
    if (name === 'proxy_pass') {
      const to = parseProxyUrl(args[0] ?? '')
      if (to === undefined && !args[0]?.includes('$'))
        throw configError('invalid URL prefix: kabuki proxies only to http://', at)
      if (to !== undefined) yield { host: to.host, at }
    } else if (name !== 'upstream' && block !== undefined) yield* upstreamHosts(block)
  }
}

/**
 * Like the image's entrypoint, this substitutes environment variables in `/etc/nginx/templates/NAME.template` and
 * writes the result to `conf.d/NAME`.
 */
function* fillTemplates(process: ProgramContext): Flow<void> {
  const entry = yield* process.readEntry('/etc/nginx/templates')
  if (entry?.kind !== 'directory') return
  for (const name of entry.names.filter(fileName => fileName.endsWith('.template'))) {
    const template = yield* process.readEntry(`/etc/nginx/templates/${name}`)
    if (template?.kind !== 'file') continue
    const text = new TextDecoder()
      .decode(template.bytes)
      .replace(/\$\{(\w+)\}|\$(\w+)/g, (whole, braced: string, bare: string) => {
        const variable = braced ?? bare
        return Object.hasOwn(process.env, variable) ? (process.env[variable] as string) : whole
      })
    yield* process.exec(
      ['sh', '-c', 'cat > "$0"', `/etc/nginx/conf.d/${name.replace(/\.template$/, '')}`],
      writeTimeoutMs,
      text
    )
  }
}

const writeTimeoutMs = 5_000
const formatLogTime = ({ nowMs }: ProgramContext): string =>
  formatTime(nowMs).replace(/-/g, '/').replace('T', ' ').replace('Z', '')

/** Returns the version in the image tag, or a default if it has none. */
const versionOf = (image: string): string => /:(\d+(?:\.\d+)*)/.exec(image)?.[1] ?? '1.29'
