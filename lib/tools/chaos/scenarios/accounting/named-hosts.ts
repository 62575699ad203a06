// Finds the hosts that a container's variables, arguments, probes and hooks name, and the Service that each one means.
// A bare word counts only where a host is expected.

import type { Container, Service } from '../../../../kubernetes/kinds/index.js'

export interface NamedHost {
  readonly host: string
  readonly port: number | undefined
  /** Where it stands, such as `the variable DB_HOST`. */
  readonly source: string
  /** This is undefined if the host stands in a command. */
  readonly variable?: string
  /** True if it stands in the command of a liveness probe. */
  readonly isLiveness?: boolean
}

type Address = Pick<NamedHost, 'host' | 'port'>

/** `redis:7` is an image. */
const portMin = 21
const schemePorts = new Map([
  ['http', 80],
  ['ws', 80],
  ['https', 443],
  ['wss', 443]
])

const hostName = '[a-zA-Z](?:[a-zA-Z0-9.-]{0,251}[a-zA-Z0-9.])?'
const wordStart = '(?<![\\w./@:$}){%+-])'
const wordEnd = '(?![\\w.$@{(%*-])'
const wholeAddress = RegExp(`^(${hostName})(?::(\\d{1,5}))?$`)
const url = /(?<![\w+.-])([a-z][a-z0-9+.-]{0,30}):\/\/(?:[^\s/@]{0,500}@)?([^\s/?#"'`;|&\\]{1,2000})/gi
const hostAndPort = RegExp(`${wordStart}(${hostName}):(\\d{1,5})${wordEnd}(?!:)`, 'g')
const qualifiedName = RegExp(`${wordStart}(${hostName}\\.svc(?:\\.[a-z][a-z0-9.-]{0,250})?)${wordEnd}(?!:\\d)`, 'gi')
const netcat = RegExp(`\\b(?:nc|ncat|telnet)(?: +-[a-zA-Z0-9]+(?: +\\d+)?){0,8} +(${hostName}) +(\\d{1,5})\\b`, 'g')
const lookup = RegExp(`\\b(?:nslookup|getent hosts) +(${hostName})${wordEnd}`, 'g')
const hostFlag = RegExp(`(?:^|\\s)(?:-h|--?[\\w.-]{0,60}host(?:name)?)[ =](${hostName})${wordEnd}(?!:[\\d/])`, 'g')

const hostSuffix = /(HOSTS?|HOSTNAME|ADDR|ADDRESS|SERVERS?|ENDPOINT|URL|URI)$/i
/** Their values only look like addresses, as `node:22` does. */
const notAnAddress = /(^|_)(IMAGES?|NO_PROXY|TAG|USER|GROUP)$/i

function parseAddress(text: string, defaultPort?: number): Address[] {
  const [, host, digits] = wholeAddress.exec(text.trim()) ?? []
  return host === undefined ? [] : [{ host, port: digits === undefined ? defaultPort : Number(digits) }]
}

/** `configuredPort` replaces the default port of a URL's scheme. */
function addressesIn(text: string, configuredPort?: number): Address[] {
  const inUrls = [...text.matchAll(url)].flatMap(([, scheme = '', hosts = '']) =>
    hosts.split(',').flatMap(each => parseAddress(each, configuredPort ?? schemePorts.get(scheme.toLowerCase())))
  )
  const rest = text.replace(url, ' ')
  const inText = [hostAndPort, netcat, qualifiedName, lookup, hostFlag]
    .flatMap(pattern => [...rest.matchAll(pattern)])
    .map(([, host = '', digits]) => ({ host, port: digits === undefined ? configuredPort : Number(digits) }))
    .filter(({ port = portMin }) => port >= portMin)
  return [...inUrls, ...inText].filter(({ port }) => port === undefined || (port > 0 && port <= 65_535))
}

function addressesInVariable(name: string, value: string, env: ReadonlyMap<string, string>): Address[] {
  if (notAnAddress.test(name)) return []
  if (!hostSuffix.test(name)) return addressesIn(value)
  const portText = env.get(name.replace(hostSuffix, 'PORT'))
  const port = /^\d{1,5}$/.test(portText ?? '') ? Number(portText) : undefined
  const listed = value.split(',').map(each => parseAddress(each, port))
  return listed.every(each => each.length > 0) ? listed.flat() : addressesIn(value, port)
}

/** `env` has the container's variables with their final values, and `expand` replaces them in an argument. */
export function findNamedHosts(
  container: Container,
  env: ReadonlyMap<string, string>,
  expand: (text: string) => string
): NamedHost[] {
  const { name, command = [], args = [], startupProbe, readinessProbe, livenessProbe, lifecycle } = container
  const from = (source: string, addresses: readonly Address[]): NamedHost[] =>
    addresses.map(({ host, port }) => ({ host: host.toLowerCase(), port, source }))
  const inCommand = (source: string, words: readonly string[] = []): NamedHost[] => {
    const line = expand(words.join(' ')).replace(
      /\$\{(\w+)\}|\$(\w+)/g,
      (text, braced, bare) => env.get(braced ?? bare) ?? text
    )
    return from(`${source} of ${name}`, addressesIn(line))
  }
  const words = [...command, ...args].filter(word => !/^--?[\w.-]*image=/i.test(word))
  return [
    ...[...env].flatMap(([variable, value]) =>
      from(`the variable ${variable}`, addressesInVariable(variable, value, env)).map(named => ({ ...named, variable }))
    ),
    ...inCommand('the command', words),
    ...inCommand('the startup probe', startupProbe?.exec?.command),
    ...inCommand('the readiness probe', readinessProbe?.exec?.command),
    ...inCommand('the liveness probe', livenessProbe?.exec?.command).map(named => ({ ...named, isLiveness: true })),
    ...[lifecycle?.postStart, lifecycle?.preStop].flatMap(hook => inCommand('a hook', hook?.exec?.command))
  ]
}

/** Whether the host is the pod itself or the API server, or a word that only stands where a host could. */
export const isBuiltInHost = (host: string): boolean =>
  /^(localhost|127\.0\.0\.1|0\.0\.0\.0|::1?|kubernetes(\.default.*)?|true|false|none|null|placeholder)$/.test(host)

/** `namespace` is that of the pod that names the host. A result does not promise that the name resolves. */
export function findNamedService(host: string, namespace: string, services: readonly Service[]): Service | undefined {
  const labels = host.replace(/(\.svc)?(\.cluster\.local)?\.?$/, '').split('.')
  const find = (name: string | undefined, within = namespace): Service | undefined =>
    services.find(({ metadata }) => metadata.name === name && metadata.namespace === within)
  const [first, second, third] = labels
  const service = find(first, second)
  if (labels.length <= 2 && service !== undefined) return service
  // A domain such as `grafana.com` looks like the name of a pod, but only a headless Service has those.
  const ofPod = find(second, third)
  if (labels.length <= 3 && ofPod?.spec.clusterIP === 'None') return ofPod
  // An object in `default` may only lack its namespace, and then shares that of the other one.
  if (labels.length > 1 || namespace === 'default') return undefined
  return services.find(({ metadata }) => metadata.name === first && metadata.namespace !== 'default')
}
