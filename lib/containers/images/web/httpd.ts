// A stand-in for the Apache web server that serves the current files in its document root. It does not interpret
// httpd.conf, and fails to start if that file was changed.

import { formatTime } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import { osRelease } from '../os-release.js'
import type { Image, ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { errorPage, escapeHtml, formatAccessLog, welcomePage } from './default-pages.js'
import { extensionOf, mediaTypesByExtension } from './mime.js'
import { normalizeRequestPath, queryOf } from './request-path.js'

const port = 80
const documentRoot = '/usr/local/apache2/htdocs'
const configurationFile = '/usr/local/apache2/conf/httpd.conf'
const configuration = `ServerRoot "/usr/local/apache2"\nListen ${port}\nDocumentRoot "${documentRoot}"\nDirectoryIndex index.html\n`

export const httpd: Image = {
  repositories: ['docker.io/library/httpd', 'registry.k8s.io/httpd'],
  entrypoint: [],
  cmd: ['httpd-foreground'],
  stopSignal: 'SIGWINCH',
  env: { PATH: '/usr/local/apache2/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' },
  cwd: '/usr/local/apache2',
  files: container => ({
    ...osRelease('debian', ''),
    [`${documentRoot}/index.html`]: welcomePage(container, 'httpd'),
    [configurationFile]: configuration
  }),
  commands: ['httpd-foreground', 'httpd'],
  program: { start: runCommand }
}

function runCommand(process: ProgramContext): ProgramHandlers | Flow<ProgramHandlers> {
  if (process.argv[0] === 'httpd-foreground' || process.argv[0] === 'httpd') return start(process)
  process.shell(process.argv)
  return {}
}

function* start(process: ProgramContext): Flow<ProgramHandlers> {
  const entry = yield* process.readEntry(configurationFile)
  if (entry?.kind !== 'file' || new TextDecoder().decode(entry.bytes) !== configuration) {
    process.err(
      `httpd: ${configurationFile} is not the image's: kabuki's stand-in for httpd serves ${documentRoot} and reads no configuration`
    )
    process.exit(1)
    return {}
  }
  process.err(
    `AH00558: httpd: Could not reliably determine the server's fully qualified domain name, using ${process.pod.ip}.`
  )
  process.listenHttp(port)
  const isForeground = process.argv[0] === 'httpd-foreground' || process.argv.some(arg => arg.endsWith('FOREGROUND'))
  return {
    ...(!isForeground && { isDaemon: true }),
    *http(request): Flow<ProgramResponse> {
      const response = yield* serve(process, request.method, request.path)
      process.out(formatAccessLog(request, response, formatTime(process.nowMs)))
      return response
    },
    signal(signal) {
      if (signal === 'SIGTERM' || signal === 'SIGWINCH' || signal === 'SIGINT') process.exit(0)
    }
  }
}

function* serve(process: ProgramContext, method: string, target: string): Flow<ProgramResponse> {
  const path = normalizeRequestPath(target)
  if (path === undefined) return errorPage(400, 'Bad Request', 'Apache')
  if (method !== 'GET' && method !== 'HEAD') return errorPage(405, 'Method Not Allowed', 'Apache')
  const found = yield* process.readEntry(`${documentRoot}${path}`.replace(/\/$/, ''))
  if (found?.kind === 'directory' && !path.endsWith('/')) {
    const query = queryOf(target)
    return {
      ...errorPage(301, 'Moved Permanently', 'Apache'),
      headers: { location: `${path}/${query === '' ? '' : `?${query}`}` }
    }
  }
  const isIndex = found?.kind === 'directory' && found.names.includes('index.html')
  const entry = isIndex ? yield* process.readEntry(`${documentRoot}${path}index.html`) : found
  if (entry?.kind === 'directory') return directoryListing(path, entry.names)
  if (entry === null || (path.endsWith('/') && !isIndex)) return errorPage(404, 'Not Found', 'Apache')
  return {
    status: 200,
    contentType: mediaTypesByExtension.get(isIndex ? 'html' : extensionOf(path)) ?? 'text/plain',
    body: entry.bytes
  }
}

// Lists a directory like mod_autoindex, which the real image enables.
function directoryListing(path: string, names: readonly string[]): ProgramResponse {
  const items = names.map(name => `<li><a href="${encodeURIComponent(name)}"> ${escapeHtml(name)}</a></li>\n`).join('')
  const title = `Index of ${escapeHtml(path.replace(/(.)\/$/, '$1'))}`
  const body = `<html>\n<head><title>${title}</title></head>\n<body>\n<h1>${title}</h1>\n<ul>\n${items}</ul>\n</body></html>\n`
  return { status: 200, contentType: 'text/html;charset=ISO-8859-1', body }
}
