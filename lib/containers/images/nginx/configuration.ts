// Interprets the parts of an nginx configuration that a static server and a simple proxy need.
//
// An unsupported directive that would affect responses is rejected at startup, just as nginx rejects unknown
// directives. The directives in `ignoredDirectives` do not affect this server's responses, so they are ignored.

import { mediaTypesByExtension } from '../web/mime.js'
import { type AccessRule, parseAccessRule } from './allow-deny-directives.js'
import { configError, type Directive } from './config-parser.js'
import { type Expiry, parseExpiry } from './expiry.js'
import { parseMap, type VariableMap } from './maps.js'
import { parseRewriteRule, type RewriteRule } from './rewrite.js'
import { checkVariables } from './variables.js'

export interface NginxConfig {
  readonly servers: readonly ServerBlock[]
  readonly upstreams: ReadonlyMap<string, readonly string[]> // Maps each upstream's name to its `host:port` addresses.
  readonly maps: ReadonlyMap<string, VariableMap>
  readonly isDaemon: boolean
}

export interface ServerBlock {
  readonly listens: readonly {
    readonly port: number
    readonly isDefault: boolean
    readonly isSecure: boolean
    readonly at: string
  }[]
  readonly names: readonly string[]
  readonly scope: BlockSettings
  readonly rewriteRules: readonly RewriteRule[]
  readonly locations: readonly LocationBlock[]
}

export interface LocationBlock {
  readonly modifier: '' | '=' | '^~' | '~' | '~*' | '@'
  readonly path: string
  readonly pattern: RegExp | undefined
  readonly scope: BlockSettings
  readonly alias: string | undefined
  readonly isInternal: boolean
  readonly rewriteRules: readonly RewriteRule[]
  readonly isStatus: boolean // True if the location has a `stub_status` directive.
  readonly proxy: string | undefined
}

/** The settings of a block, including those that it inherits from enclosing blocks. */
export interface BlockSettings {
  readonly root: string
  readonly index: readonly string[]
  readonly headers: readonly { readonly name: string; readonly value: string; readonly always: boolean }[]
  readonly proxyHeaders: readonly { readonly name: string; readonly value: string }[]
  /** If `code` is undefined, the original status is kept. If it is 0, the error page's own status is used. */
  readonly errorPages: ReadonlyMap<number, { readonly uri: string; readonly code: number | undefined }>
  readonly types: ReadonlyMap<string, string>
  readonly defaultType: string
  readonly showsVersion: boolean
  readonly logs: boolean
  readonly charset: string
  readonly expiry: Expiry
  readonly access: readonly AccessRule[]
  readonly certificate: { readonly cert: string; readonly key: string } // The paths of the certificate and key files.
  readonly redirects: { readonly absolute: boolean; readonly withPort: boolean }
  /** The block's `return` directive. */
  readonly returnDirective: { readonly code: number; readonly text: string } | undefined
  readonly tryFiles: readonly string[] | undefined // The arguments of the block's `try_files` directive.
}

const defaultSettings: BlockSettings = {
  root: '/etc/nginx/html',
  index: ['index.html'],
  headers: [],
  proxyHeaders: [],
  errorPages: new Map(),
  types: mediaTypesByExtension,
  defaultType: 'text/plain',
  showsVersion: true,
  logs: true,
  charset: '',
  expiry: 'off',
  access: [],
  certificate: { cert: '', key: '' },
  redirects: { absolute: true, withPort: true },
  returnDirective: undefined,
  tryFiles: undefined
}

const ignoredDirectives = new Set(
  (
    'user worker_processes worker_connections worker_rlimit_nofile worker_priority worker_shutdown_timeout multi_accept use pid error_log log_format ' +
    'sendfile sendfile_max_chunk tcp_nopush tcp_nodelay keepalive_timeout keepalive_requests keepalive reset_timedout_connection ' +
    'types_hash_max_size types_hash_bucket_size server_names_hash_bucket_size server_names_hash_max_size variables_hash_max_size ' +
    'variables_hash_bucket_size client_body_buffer_size client_header_buffer_size large_client_header_buffers client_max_body_size ' +
    'client_body_timeout client_header_timeout client_body_temp_path send_timeout output_buffers open_file_cache open_file_cache_valid ' +
    'open_file_cache_min_uses open_file_cache_errors gzip gzip_types gzip_vary gzip_min_length gzip_comp_level gzip_proxied gzip_buffers ' +
    'gzip_disable gzip_http_version gzip_static log_not_found log_subrequest server_name_in_redirect resolver resolver_timeout aio directio ' +
    'proxy_http_version proxy_connect_timeout proxy_read_timeout proxy_send_timeout proxy_buffering proxy_buffers proxy_buffer_size ' +
    'proxy_busy_buffers_size proxy_temp_path proxy_request_buffering fastcgi_temp_path uwsgi_temp_path scgi_temp_path ' +
    'http2 ssl_protocols ssl_ciphers ssl_prefer_server_ciphers ssl_session_cache ssl_session_timeout ssl_session_tickets ssl_dhparam ssl_ecdh_curve ' +
    'ssl_stapling ssl_stapling_verify ssl_trusted_certificate ssl_buffer_size ' +
    'accept_mutex env pcre_jit timer_resolution worker_cpu_affinity chunked_transfer_encoding client_body_in_file_only connection_pool_size ' +
    'lingering_close lingering_time lingering_timeout map_hash_bucket_size map_hash_max_size postpone_output proxy_headers_hash_bucket_size ' +
    'proxy_headers_hash_max_size proxy_ignore_client_abort proxy_max_temp_file_size proxy_socket_keepalive request_pool_size satisfy'
  ).split(' ')
)

const directivesByContext = {
  main: 'daemon events http',
  http: 'server upstream map',
  server: 'listen server_name location rewrite set',
  location: 'alias internal proxy_pass rewrite set stub_status',
  scope:
    'root index add_header proxy_set_header error_page types default_type server_tokens access_log return try_files charset absolute_redirect ' +
    'port_in_redirect expires allow deny auth_basic ssl_certificate ssl_certificate_key'
} as const

export function buildConfig(directives: readonly Directive[]): NginxConfig {
  const http: Directive[] = []
  let isDaemon = true
  for (const directive of directives) {
    if (directive.name === 'http') http.push(...blockOf(directive))
    else if (directive.name === 'events') for (const inner of blockOf(directive)) checkDirective(inner, '')
    else if (directive.name === 'daemon') isDaemon = directive.args[0] !== 'off'
    else checkDirective(directive, '')
  }
  const scope = parseSettings(http, defaultSettings, directivesByContext.http)
  const maps = new Map(http.filter(({ name }) => name === 'map').map(parseMap))
  checkVariableNames(http, new Set([...maps.keys(), ...assignedVariables(http)]))
  const servers = http.filter(({ name }) => name === 'server').map(directive => parseServer(directive, scope))
  const upstreams = http.filter(({ name }) => name === 'upstream').map(parseUpstream)
  return { servers, upstreams: new Map(upstreams), maps, isDaemon }
}

/** Returns the names of the variables that `set` directives define. */
const assignedVariables = (directives: readonly Directive[]): readonly string[] =>
  directives.flatMap(({ name, args, block = [] }) =>
    name === 'set' ? [(args[0] ?? '').slice(1)] : assignedVariables(block)
  )

function checkVariableNames(directives: readonly Directive[], userVariables: ReadonlySet<string>): void {
  for (const { name, args, block = [], at } of directives) {
    if (ignoredDirectives.has(name)) continue
    if (name !== 'location') for (const arg of args) checkVariables(arg, at, userVariables)
    if (name !== 'types' && name !== 'map') checkVariableNames(block, userVariables)
  }
}

/** Throws unless the directive is in `names` or can be ignored. */
function checkDirective(directive: Directive, names: string): void {
  const { name, at } = directive
  if (ignoredDirectives.has(name) || names.split(' ').includes(name)) return
  const isValidElsewhere = Object.values(directivesByContext).some(allowed => allowed.split(' ').includes(name))
  if (isValidElsewhere) throw configError(`"${name}" directive is not allowed here`, at)
  throw configError(
    `unknown directive "${name}"`,
    `${at} (kabuki's stand-in for nginx serves files and passes requests on; it has no other modules)`
  )
}

function blockOf({ name, block, at }: Directive): readonly Directive[] {
  if (block === undefined) throw configError(`directive "${name}" has no opening "{"`, at)
  return block
}

function parseUpstream(directive: Directive): readonly [string, readonly string[]] {
  const servers: string[] = []
  for (const inner of blockOf(directive)) {
    if (inner.name === 'server') servers.push(singleArg(inner, 'any'))
    else if (inner.name !== 'zone') checkDirective(inner, '')
  }
  if (servers.length === 0) throw configError('no servers are inside upstream', directive.at)
  return [singleArg(directive), servers]
}

function parseServer(directive: Directive, parent: BlockSettings): ServerBlock {
  const block = blockOf(directive)
  const scope = parseSettings(block, parent, directivesByContext.server)
  const listens = block.filter(({ name }) => name === 'listen').map(parseListen)
  const names = block.filter(({ name }) => name === 'server_name').flatMap(({ args }) => args)
  for (const name of names) if (name.startsWith('~')) patternOf(name.slice(1), true, directive.at)
  const locations = block.filter(({ name }) => name === 'location').flatMap(inner => parseLocations(inner, scope))
  const defaultListen = { port: 80, isDefault: false, isSecure: false, at: directive.at }
  return {
    listens: listens.length === 0 ? [defaultListen] : listens,
    names,
    scope,
    rewriteRules: block.flatMap(inner => parseRewriteRule(inner) ?? []),
    locations
  }
}

function parseListen(directive: Directive): ServerBlock['listens'][number] {
  const { args, at } = directive
  const address = args[0] ?? ''
  const port = Number(/(?:^|:)(\d+)$/.exec(address)?.[1] ?? 80)
  const unsupported =
    args.slice(1).find(option => ['quic', 'proxy_protocol'].includes(option)) ??
    (address.startsWith('unix:') ? address : '')
  if (unsupported !== '')
    throw configError(`"${unsupported}" of "listen" is not supported by kabuki's stand-in for nginx`, at)
  if (args.length === 0 || port < 1 || port > 65_535)
    throw configError(`invalid port in "${address}" of the "listen" directive`, at)
  return {
    port,
    isDefault: args.includes('default_server') || args.includes('default'),
    isSecure: args.includes('ssl'),
    at
  }
}

function parseLocations(directive: Directive, parent: BlockSettings): LocationBlock[] {
  const { args, at } = directive
  const block = blockOf(directive)
  const [first = '', second] = args
  const joined = /^(=|\^~|~\*|~|@)(.+)$/.exec(first)
  const [modifier, path] =
    second !== undefined ? [first, second] : joined === null ? ['', first] : [joined[1] ?? '', joined[2] ?? '']
  if (args.length === 0 || args.length > 2) throw configError('invalid number of arguments in "location" directive', at)
  if (!['', '=', '^~', '~', '~*', '@'].includes(modifier))
    throw configError(`invalid location modifier "${modifier}"`, at)
  const scope = parseSettings(
    block,
    { ...parent, returnDirective: undefined, tryFiles: undefined },
    `${directivesByContext.location} location`
  )
  const value = (name: string): string | undefined =>
    block.filter(inner => inner.name === name).map(inner => singleArg(inner))[0]
  const location = {
    modifier: modifier as LocationBlock['modifier'],
    path,
    pattern: modifier.startsWith('~') ? patternOf(path, modifier === '~*', at) : undefined,
    scope,
    alias: value('alias'),
    isInternal: block.some(({ name }) => name === 'internal'),
    rewriteRules: block.flatMap(inner => parseRewriteRule(inner) ?? []),
    isStatus: block.some(({ name }) => name === 'stub_status'),
    proxy: value('proxy_pass')
  }
  const inner = block.filter(({ name }) => name === 'location').flatMap(nested => parseLocations(nested, scope))
  return [location, ...inner]
}

function patternOf(text: string, ignoresCase: boolean, at: string): RegExp {
  try {
    return new RegExp(text, ignoresCase ? 'i' : '')
  } catch {
    throw configError(`the regular expression "${text}" cannot be read`, at)
  }
}

function parseSettings(block: readonly Directive[], parent: BlockSettings, extraDirectives: string): BlockSettings {
  const own: { -readonly [K in keyof BlockSettings]?: BlockSettings[K] } = {}
  for (const directive of block) {
    const { name, args, at } = directive
    checkDirective(directive, `${directivesByContext.scope} ${extraDirectives}`)
    if (ignoredDirectives.has(name)) continue
    switch (name) {
      case 'root':
        own.root = singleArg(directive)
        break
      case 'index':
        own.index = args
        break
      case 'add_header':
        own.headers = [
          ...(own.headers ?? []),
          { name: args[0] ?? '', value: args[1] ?? '', always: args[2] === 'always' }
        ]
        break
      case 'proxy_set_header':
        own.proxyHeaders = [...(own.proxyHeaders ?? []), { name: (args[0] ?? '').toLowerCase(), value: args[1] ?? '' }]
        break
      case 'error_page':
        own.errorPages = new Map([...(own.errorPages ?? []), ...parseErrorPages(directive)])
        break
      case 'types':
        own.types = new Map(
          blockOf(directive).flatMap(inner =>
            inner.args.map(extension => [extension.toLowerCase(), inner.name] as const)
          )
        )
        break
      case 'default_type':
        own.defaultType = singleArg(directive)
        break
      case 'server_tokens':
        own.showsVersion = singleArg(directive) !== 'off'
        break
      case 'access_log':
        own.logs = args[0] !== 'off'
        break
      case 'charset':
        own.charset = singleArg(directive) === 'off' ? '' : singleArg(directive)
        break
      case 'absolute_redirect':
        own.redirects = { ...(own.redirects ?? parent.redirects), absolute: singleArg(directive) !== 'off' }
        break
      case 'port_in_redirect':
        own.redirects = { ...(own.redirects ?? parent.redirects), withPort: singleArg(directive) !== 'off' }
        break
      case 'return':
        own.returnDirective ??= parseReturn(directive)
        break
      case 'try_files':
        if (args.length < 2) throw configError('invalid number of arguments in "try_files" directive', at)
        own.tryFiles = args
        break
      default:
        parseAccessDirective(directive, own, parent)
    }
  }
  return { ...parent, ...own }
}

/** Parses the directives for access control, TLS certificates and cache expiry. */
function parseAccessDirective(
  directive: Directive,
  own: { -readonly [K in keyof BlockSettings]?: BlockSettings[K] },
  parent: BlockSettings
): void {
  switch (directive.name) {
    case 'expires':
      own.expiry = parseExpiry(directive)
      break
    case 'allow':
    case 'deny':
      own.access = [...(own.access ?? []), parseAccessRule(directive)]
      break
    case 'auth_basic':
      if (singleArg(directive) !== 'off')
        throw configError(
          `kabuki's stand-in for nginx does not support passwords: "auth_basic" can only be off`,
          directive.at
        )
      break
    case 'ssl_certificate':
      own.certificate = { ...(own.certificate ?? parent.certificate), cert: singleArg(directive) }
      break
    case 'ssl_certificate_key':
      own.certificate = { ...(own.certificate ?? parent.certificate), key: singleArg(directive) }
  }
}

function singleArg({ name, args, at }: Directive, count: 'one' | 'any' = 'one'): string {
  if (args[0] === undefined || (count === 'one' && args.length > 1))
    throw configError(`invalid number of arguments in "${name}" directive`, at)
  return args[0]
}

function parseReturn({ args, at }: Directive): { code: number; text: string } {
  const [first = '', ...rest] = args
  if (/^(https?:\/\/|\$scheme)/.test(first)) return { code: 302, text: first }
  if (!/^\d{3}$/.test(first) || rest.length > 1) throw configError(`invalid return code "${first}"`, at)
  return { code: Number(first), text: rest[0] ?? '' }
}

// Parses forms such as `error_page 404 /404.html`, `error_page 404 =200 /empty.gif` and `error_page 404 = @fallback`.
function parseErrorPages({ args, at }: Directive): [number, { uri: string; code: number | undefined }][] {
  const uri = args.at(-1) ?? ''
  const before = args.slice(0, -1)
  const change = before.find(arg => arg.startsWith('='))
  const codes = before.filter(arg => arg !== change).map(Number)
  const invalid = codes.find(code => !(code >= 300 && code <= 599))
  if (codes.length === 0 || invalid !== undefined)
    throw configError(`invalid value "${invalid ?? uri}" in "error_page"`, at)
  const code = change === undefined ? undefined : Number(change.slice(1))
  return codes.map(status => [status, { uri, code }])
}
