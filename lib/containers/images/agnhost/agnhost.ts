// A stand-in for agnhost, the image of upstream's end-to-end tests and many examples. Its subcommands follow upstream's
// README (test/images/agnhost). An unsupported subcommand fails with a list of the supported ones.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ShellFiles } from '../../shell/index.js'
import { osRelease } from '../os-release.js'
import type { Image, ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { exitOnTermination } from '../web/http-server.js'
import { inClusterClient, issuerDiscovery } from './api-clients.js'
import { placeholderCertificate } from './certificate.js'
import { conversionWebhook } from './conversion-webhook.js'
import { grpcHealthChecking } from './grpc-health-checking.js'
import { guestbook } from './guestbook.js'
import { mounttest } from './mounttest.js'
import { mtlsClient, mtlsServer } from './mutual-tls.js'
import { netexec } from './netexec.js'
import { nettest, noSnatTest, noSnatTestProxy } from './peer-connectivity.js'
import {
  connect,
  dnsServerList,
  dnsSuffix,
  entrypointTester,
  etcHosts,
  logsGenerator
} from './print-and-exit-commands.js'
import { resourceConsumer, resourceConsumerController } from './resource-consumer.js'
import { auditProxy, fakeGitServer, liveness, porter, serveHostname, testWebserver } from './simple-servers.js'
import { portForwardTester, tcpReset } from './tcp-servers.js'
import { webhook } from './webhook.js'

export type Subcommand = (process: ProgramContext, args: readonly string[]) => ProgramHandlers | Flow<ProgramHandlers>

const subcommands: Readonly<Record<string, Subcommand>> = {
  'audit-proxy': auditProxy,
  connect,
  'crd-conversion-webhook': conversionWebhook,
  'dns-server-list': dnsServerList,
  'dns-suffix': dnsSuffix,
  'entrypoint-tester': entrypointTester,
  'etc-hosts': etcHosts,
  'fake-gitserver': fakeGitServer,
  'grpc-health-checking': grpcHealthChecking,
  guestbook,
  inclusterclient: inClusterClient,
  liveness,
  'logs-generator': logsGenerator,
  mounttest,
  mtlsclient: mtlsClient,
  mtlsserver: mtlsServer,
  netexec,
  nettest,
  'no-snat-test': noSnatTest,
  'no-snat-test-proxy': noSnatTestProxy,
  pause,
  'port-forward-tester': portForwardTester,
  porter,
  'resource-consumer-controller': resourceConsumerController,
  'serve-hostname': serveHostname,
  'tcp-reset': tcpReset,
  'test-service-account-issuer-discovery': issuerDiscovery,
  'test-webserver': testWebserver,
  webhook
}

const image = (
  repositories: readonly string[],
  entrypoint: readonly string[],
  cmd: readonly string[],
  extraFiles: ShellFiles = {}
): Image => ({
  repositories,
  entrypoint,
  cmd,
  stopSignal: 'SIGTERM',
  env: { PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' },
  // This script lets shell commands call the program by its path.
  files: () => ({ '/agnhost': '#!/bin/sh\nagnhost "$@"\n', ...extraFiles }),
  commands: ['agnhost'],
  program: { start }
})

/** The image defines a user with an extra group, for tests of supplemental groups. */
const users: ShellFiles = {
  '/etc/passwd':
    'root:x:0:0:root:/root:/bin/sh\nuser-defined-in-image:x:1000:1000::/home/user-defined-in-image:/bin/sh\n',
  '/etc/group': 'root:x:0:\nuser-defined-in-image:x:1000:\ngroup-defined-in-image:x:50000:user-defined-in-image\n'
}

export const agnhost = image(['registry.k8s.io/agnhost'], ['/agnhost'], ['pause'], {
  ...users,
  '/localhost.crt': placeholderCertificate
})
/** These were separate images before they became agnhost subcommands, and old examples still use them. */
export const hostnameServer = image(
  ['registry.k8s.io/serve_hostname', 'registry.k8s.io/serve-hostname'],
  ['/agnhost', 'serve-hostname'],
  []
)
export const testServer = image(['registry.k8s.io/test-webserver'], ['/agnhost', 'test-webserver'], [])
/** The images from the rolling update examples. They differ only in /data.json. */
export const updateDemoImages = ['nautilus', 'kitten'].map(name =>
  image([`registry.k8s.io/${name}`], ['/agnhost', 'test-webserver'], [], {
    ...osRelease('alpine', ''),
    '/data.json': `{\n  "image": "${name}.jpg"\n}\n`
  })
)
export const resourceConsumerImage = image(['registry.k8s.io/resource-consumer'], ['/consumer'], [])
export const livenessServer = image(['registry.k8s.io/liveness'], ['/server'], [])

function start(process: ProgramContext): ProgramHandlers | Flow<ProgramHandlers> {
  const [program = '', name = 'pause', ...args] = process.argv
  if (program === '/server') return liveness(process, [])
  if (program === '/consumer' || program === './consumer') return resourceConsumer(process, process.argv.slice(1))
  if (!/^(.*\/)?agnhost(-2)?$/.test(program)) {
    process.shell(process.argv)
    return {}
  }
  const subcommand = Object.hasOwn(subcommands, name) ? subcommands[name] : undefined
  if (subcommand !== undefined) return subcommand(process, args)
  const supported = Object.keys(subcommands).join(', ')
  if (name === 'help' || name === '--help')
    process.out(`Usage:\n  app [command]\n\nAvailable Commands of this stand-in: ${supported}`)
  else process.err(`Error: unknown command "${name}" for "app": this stand-in supports ${supported}`)
  process.exit(name === 'help' || name === '--help' ? 0 : 1)
  return {}
}

function pause(process: ProgramContext): ProgramHandlers {
  process.out('Paused')
  return { signal: exitOnTermination(process) }
}
