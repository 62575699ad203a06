// A stand-in for etcd, for pods that run it as a sidecar. It reports itself healthy but stores nothing. For a working
// etcd API, use `kabuki up --etcd-port`.

import { GoFlags } from './go-flags.js'
import type { Image, ProgramContext, ProgramHandlers } from './stand-in-program-interface.js'
import { jsonResponse, serveHttp, textResponse } from './web/http-server.js'

export const etcd: Image = {
  repositories: ['registry.k8s.io/etcd', 'quay.io/coreos/etcd', 'gcr.io/etcd-development/etcd'],
  entrypoint: [],
  cmd: ['etcd'],
  stopSignal: 'SIGTERM',
  commands: ['etcd'],
  program: { start }
}

const portDefault = 2379

function start(process: ProgramContext): ProgramHandlers {
  if (!/^(.*\/)?etcd$/.test(process.argv[0] ?? '')) {
    process.shell(process.argv)
    return {}
  }
  const [, port] =
    /:(\d+)\/?(?:,|$)/.exec(new GoFlags(process.argv.slice(1), 'listen-client-urls').text('listen-client-urls')) ?? []
  process.err('this stand-in of etcd keeps nothing: it answers /health and /version')
  return serveHttp(process, Number(port ?? portDefault), ({ path }) => {
    if (path === '/health') return jsonResponse({ health: 'true', reason: '' })
    return path === '/version'
      ? jsonResponse({ etcdserver: '3.6.4', etcdcluster: '3.6.0' })
      : textResponse(404, '404 page not found\n')
  })
}
