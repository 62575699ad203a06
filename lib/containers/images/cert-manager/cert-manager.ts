// Stand-ins for the cert-manager images. SelfSigned and CA issuers issue real certificates, and other issuers report
// that they are not simulated. The webhook allows every request.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { durationMs, GoFlags } from '../go-flags.js'
import { errorMessageOf, type InClusterResponse, requestApi } from '../in-cluster-client.js'
import { objectPath } from '../in-cluster-informer.js'
import type { Certificate, Image, Program, ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { approveReview } from '../unknown/simulate-unknown-image.js'
import { CaInjector } from './ca-injector.js'
import { CertificateController, secretsPath } from './controller.js'

const yearMs = 365 * 86_400_000

/** Parses the flags from cert-manager's install manifests. Flags that the stand-in does not need are ignored. */
const flagsOf = (process: ProgramContext): GoFlags => new GoFlags(process.argv.slice(1), '')

/** `formerNames` lists the image's names in earlier cert-manager versions. */
const image = (name: string, program: Program, formerNames: readonly string[] = []): Image => ({
  repositories: [name, ...formerNames].map(name => `quay.io/jetstack/cert-manager-${name}`),
  entrypoint: [`/app/cmd/${name}/${name}`],
  cmd: [],
  stopSignal: 'SIGTERM',
  user: '1000',
  program
})

/** Responds to health and metrics requests on every port that the pod declares. */
function serveHealth(process: ProgramContext): ProgramHandlers {
  for (const { port } of process.declaredPorts) process.listenHttp(port)
  return {
    http: () => ({ status: 200, body: 'ok' }),
    signal: signal => (signal === 'SIGHUP' ? undefined : process.exit(0))
  }
}

const controller: Program = {
  start(process) {
    new CertificateController(process, flagsOf(process).text('cluster-resource-namespace', 'kube-system')).start()
    return serveHealth(process)
  }
}

const cainjector: Program = {
  start(process) {
    new CaInjector(process).start()
    return serveHealth(process)
  }
}

const webhook: Program = {
  *start(process): Flow<ProgramHandlers> {
    const securePort = Number(flagsOf(process).text('secure-port', '10250'))
    const pair = yield* servingCertificate(process)
    if (typeof pair === 'string') {
      process.err(`no certificate to serve with: ${pair}`)
      process.exit(1)
      return {}
    }
    process.listenHttp(securePort, pair)
    for (const { port } of process.declaredPorts) if (port !== securePort) process.listenHttp(port)
    return {
      http: ({ body }) => approveReview(body) ?? { status: 200, body: 'ok' },
      signal: signal => (signal === 'SIGHUP' ? undefined : process.exit(0))
    }
  }
}

/**
 * Issues a certificate from the CA that all replicas share in a Secret. cainjector passes that CA to the API server.
 */
function* servingCertificate(process: ProgramContext): Flow<Certificate | string> {
  const flags = flagsOf(process)
  const [namespace, name] = [
    flags.text('dynamic-serving-ca-secret-namespace'),
    flags.text('dynamic-serving-ca-secret-name')
  ]
  const hosts = process.argv.flatMap(arg => /^--dynamic-serving-dns-names=(.+)$/.exec(arg)?.[1]?.split(',') ?? [])
  const key = { algorithm: 'ECDSA', sizeBits: 384, encoding: 'PKCS1' } as const
  const order = { key, usages: ['digital signature'], fromMs: process.nowMs, untilMs: process.nowMs + yearMs }
  const path = objectPath(secretsPath, { namespace, name })
  let found = yield* requestApi(process, 'GET', path)
  if (found?.status === 404) {
    const newCa = yield* process.issue({ ...order, subject: { commonName: [name] }, names: [], isAuthority: true })
    if (typeof newCa === 'string') return newCa
    const data = { 'tls.crt': btoa(newCa.certPem), 'tls.key': btoa(newCa.keyPem), 'ca.crt': btoa(newCa.caPem) }
    const metadata = { name, annotations: { 'cert-manager.io/allow-direct-injection': 'true' } }
    const created = yield* requestApi(process, 'POST', path.slice(0, path.lastIndexOf('/')), {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata,
      data
    })
    found = created?.status === 409 ? yield* requestApi(process, 'GET', path) : created
  }
  if (found === undefined || found.status >= 300) return errorMessageOf(found)
  const { data = {} } = found.body as { readonly data?: Readonly<Record<string, string>> }
  const authority = { certPem: atob(data['tls.crt'] ?? ''), keyPem: atob(data['tls.key'] ?? '') }
  const names = hosts.map(value => ({ kind: 'dns', value }) as const)
  return yield* process.issue({
    ...order,
    authority,
    subject: {},
    names,
    isAuthority: false,
    usages: [...order.usages, 'server auth']
  })
}

const retryMs = 5_000

/**
 * The check that runs at the end of a Helm install. It dry-runs the creation of a CertificateRequest (a Certificate
 * before cert-manager 1.18), which proves that the webhook is reachable and trusted.
 */
const startupapicheck: Program = {
  start(process) {
    const waitMs = durationMs(flagsOf(process).text('wait', '0s')) ?? 0
    const { namespace } = process.pod
    const issuerRef = { name: 'cmapichecker' }
    const probes = {
      certificaterequests: { kind: 'CertificateRequest', spec: { request: btoa('cmapichecker'), issuerRef } },
      certificates: {
        kind: 'Certificate',
        spec: { secretName: 'cmapichecker', dnsNames: ['cmapichecker.example'], issuerRef }
      }
    }
    const dryRunCreate = function* (list: keyof typeof probes): Flow<InClusterResponse | undefined> {
      const path = `/apis/cert-manager.io/v1/namespaces/${namespace}/${list}?dryRun=All`
      const object = { apiVersion: 'cert-manager.io/v1', metadata: { generateName: 'cmapichecker-' }, ...probes[list] }
      return yield* requestApi(process, 'POST', path, object)
    }
    const check = function* (): Flow<void> {
      for (const untilMs = process.nowMs + waitMs; ; yield* sleep('cluster', retryMs)) {
        const created = yield* dryRunCreate('certificaterequests')
        if (
          created?.status === 201 ||
          (created?.status === 403 && (yield* dryRunCreate('certificates'))?.status === 201)
        ) {
          process.out('The cert-manager API is ready')
          return process.exit(0)
        }
        process.err(`Not ready: ${errorMessageOf(created)}`)
        if (process.nowMs >= untilMs) return process.exit(1)
      }
    }
    process.run(check())
    return {}
  }
}

export const certManager = [
  image('controller', controller),
  image('cainjector', cainjector),
  image('webhook', webhook),
  image('startupapicheck', startupapicheck, ['ctl'])
]
