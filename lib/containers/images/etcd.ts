// A stand-in for etcd, for pods that run it as a sidecar. It reports itself healthy but stores nothing. For a working
// etcd API, use `kabuki up --etcd-port`.

import { Arguments } from './arguments.js'
import type { Image, Process, Running } from './program.js'
import { answering, json, text } from './web/answers.js'

export const etcd: Image = {
  repositories: ['registry.k8s.io/etcd', 'quay.io/coreos/etcd', 'gcr.io/etcd-development/etcd'],
  entrypoint: [],
  cmd: ['etcd'],
  stopSignal: 'SIGTERM',
  commands: ['etcd'],
  program: { begin }
}

const portDefault = 2379

function begin(process: Process): Running {
  if (!/^(.*\/)?etcd$/.test(process.argv[0] ?? '')) {
    process.shell(process.argv)
    return {}
  }
  const [, port] = /:(\d+)\/?(?:,|$)/.exec(new Arguments(process.argv.slice(1), 'listen-client-urls').text('listen-client-urls')) ?? []
  process.err('this stand-in of etcd keeps nothing: it answers /health and /version')
  return answering(process, Number(port ?? portDefault), ({ path }) => {
    if (path === '/health') return json({ health: 'true', reason: '' })
    return path === '/version' ? json({ etcdserver: '3.6.4', etcdcluster: '3.6.0' }) : text(404, '404 page not found\n')
  })
}
