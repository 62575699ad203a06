// A stand-in for the Python image that supports `python -m http.server`, which many examples use. Any other Python
// program fails with a hint about how to run custom code.

import { formatTime } from '../../../kubernetes/object/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { Image, ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { escapeHtml } from './default-pages.js'
import { textResponse } from './http-server.js'
import { extensionOf, mediaTypesByExtension } from './mime.js'
import { normalizeRequestPath } from './request-path.js'

export const python: Image = {
  repositories: ['docker.io/library/python'],
  entrypoint: [],
  cmd: ['python3'],
  stopSignal: 'SIGTERM',
  commands: ['python', 'python3'],
  program: { start }
}

function start(process: ProgramContext): ProgramHandlers {
  const [program = '', ...args] = process.argv
  const at = args.findIndex((arg, i) => arg === 'http.server' && args[i - 1] === '-m')
  if (!/^(.*\/)?python[\d.]*$/.test(program)) process.shell(process.argv)
  else if (args[0] === '--version' || args[0] === '-V') {
    process.out(`Python ${/:(\d[\d.]*)/.exec(process.image)?.[1] ?? '3'}`)
    process.exit(0)
  } else if (at >= 0) return serve(process, args.slice(at + 1))
  else {
    process.err(
      `python: this stand-in serves files (python -m http.server) and runs no programs: kabuki up --image ${process.image}=./program.mjs`
    )
    process.exit(1)
  }
  return {}
}

/** Serves files. The supported arguments are `[PORT] [--directory DIRECTORY]`, and `--bind` is ignored. */
function serve(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const valueAfter = (...names: readonly string[]): string | undefined =>
    args[args.findIndex(arg => names.includes(arg)) + 1]
  const hasDirectory = args.includes('-d') || args.includes('--directory')
  const root = hasDirectory ? `/${valueAfter('-d', '--directory')}` : process.cwd
  const port = Number(args.find((arg, i) => /^\d+$/.test(arg) && !/^-/.test(args[i - 1] ?? '')) ?? 8000)
  process.listenHttp(port)
  process.out(`Serving HTTP on 0.0.0.0 port ${port} (http://0.0.0.0:${port}/) ...`)
  return {
    *http({ method, path, remoteAddress }): Flow<ProgramResponse> {
      const response = yield* serveFile(process, root.replaceAll(/\/{2,}/g, '/'), path)
      process.err(
        `${remoteAddress} - - [${formatTime(process.nowMs)}] "${method} ${path} HTTP/1.1" ${response.status} -`
      )
      return response
    },
    signal: signal => (signal === 'SIGINT' ? process.exit(0) : process.exit(143))
  }
}

function* serveFile(process: ProgramContext, root: string, target: string): Flow<ProgramResponse> {
  const path = normalizeRequestPath(target)
  const at = `${root}${path}`.replaceAll(/\/{2,}/g, '/').replace(/(.)\/$/, '$1')
  const found = path === undefined ? null : yield* process.readEntry(at)
  if (path === undefined || found === null)
    return textResponse(404, '<h1>Error response</h1>\n<p>Error code: 404</p>\n', 'text/html;charset=utf-8')
  if (found.kind === 'file')
    return {
      status: 200,
      contentType: mediaTypesByExtension.get(extensionOf(path)) ?? 'application/octet-stream',
      body: found.bytes
    }
  if (!path.endsWith('/')) return { ...textResponse(301, ''), headers: { location: `${path}/` } }
  if (found.names.includes('index.html')) return yield* serveFile(process, root, `${path}index.html`)
  const items = found.names
    .map(name => `<li><a href="${encodeURIComponent(name)}">${escapeHtml(name)}</a></li>\n`)
    .join('')
  const title = `Directory listing for ${escapeHtml(path)}`
  return textResponse(
    200,
    `<!DOCTYPE HTML>\n<title>${title}</title>\n<h1>${title}</h1>\n<ul>\n${items}</ul>\n`,
    'text/html; charset=utf-8'
  )
}
