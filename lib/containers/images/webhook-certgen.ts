// A stand-in for kube-webhook-certgen, which charts such as ingress-nginx and kube-prometheus-stack use for their
// webhook certificates. `create` writes a certificate to a Secret, and `patch` adds its CA to the webhook
// configurations.

import type { Flow } from '../../runtime/actor/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { GoFlags } from './go-flags.js'
import { errorMessageOf, requestApi } from './in-cluster-client.js'
import type { Image, ProgramContext, ProgramHandlers } from './stand-in-program-interface.js'

const flagNames =
  'host namespace secret-name cert-name key-name ca-name secret-type webhook-name patch-failure-policy patch-validating patch-mutating kubeconfig ' +
  'log-format log-level apiservice-name crds crd-api-groups'

export interface WebhookConfiguration {
  readonly webhooks?: readonly { readonly clientConfig?: object; readonly failurePolicy?: string }[]
}

export const webhookCertgen: Image = {
  repositories: [
    'registry.k8s.io/ingress-nginx/kube-webhook-certgen',
    'ghcr.io/jkroepke/kube-webhook-certgen',
    'docker.io/jettech/kube-webhook-certgen'
  ],
  entrypoint: ['/kube-webhook-certgen'],
  cmd: [],
  stopSignal: 'SIGTERM',
  user: '65532',
  program: {
    *start(process): Flow<ProgramHandlers> {
      const [command = ''] = process.argv.slice(1)
      const flags = new GoFlags(process.argv.slice(2), flagNames)
      const error =
        command === 'create'
          ? yield* create(process, flags)
          : command === 'patch'
            ? yield* patch(process, flags)
            : `unknown command ${JSON.stringify(command)} for "kube-webhook-certgen"`
      if (error !== undefined) process.err(JSON.stringify({ level: 'fatal', msg: error }))
      process.exit(error === undefined ? 0 : 1)
      return {}
    }
  }
}

const secretsPath = (flags: GoFlags): string => `/api/v1/namespaces/${flags.text('namespace')}/secrets`

/** Creates the Secret unless it exists. Returns an error message, or undefined on success. */
function* create(process: ProgramContext, flags: GoFlags): Flow<string | undefined> {
  const name = flags.text('secret-name')
  const existing = yield* requestApi(process, 'GET', `${secretsPath(flags)}/${name}`)
  if (existing?.status === 200) return undefined
  if (existing?.status !== 404) return `error getting secret: ${errorMessageOf(existing)}`
  const certificate = yield* process.certificate(flags.text('host').split(','))
  if (certificate === undefined) return 'no certificate could be made'
  // The certificate is self-signed, so it also serves as the CA and no other certificate is trusted.
  const files = {
    [flags.text('ca-name', 'ca')]: certificate.certPem,
    [flags.text('cert-name', 'cert')]: certificate.certPem,
    [flags.text('key-name', 'key')]: certificate.keyPem
  }
  const data = Object.fromEntries(Object.entries(files).map(([file, pem]) => [file, btoa(pem)]))
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name },
    type: flags.text('secret-type', 'Opaque'),
    data
  }
  const created = yield* requestApi(process, 'POST', secretsPath(flags), secret)
  return created?.status === 201 ? undefined : `failed creating secret: ${errorMessageOf(created)}`
}

function* patch(process: ProgramContext, flags: GoFlags): Flow<string | undefined> {
  const secret = yield* requestApi(process, 'GET', `${secretsPath(flags)}/${flags.text('secret-name')}`)
  const ca = getOwn(
    (secret?.body as { readonly data?: Readonly<Record<string, string>> } | undefined)?.data,
    flags.text('ca-name', 'ca')
  )
  if (ca === undefined) return `no secret with '${flags.text('secret-name')}' in '${flags.text('namespace')}'`
  for (const kind of ['validating', 'mutating']) {
    if (flags.text(`patch-${kind}`, 'true') === 'false') continue
    const path = `/apis/admissionregistration.k8s.io/v1/${kind}webhookconfigurations/${flags.text('webhook-name')}`
    const found = yield* requestApi(process, 'GET', path)
    if (found?.status !== 200) return `failed getting ${kind} webhook: ${errorMessageOf(found)}`
    const written = yield* requestApi(
      process,
      'PUT',
      path,
      withCaBundle(found.body as WebhookConfiguration, ca, flags.text('patch-failure-policy'))
    )
    if (written?.status !== 200) return `failed patching ${kind} webhook: ${errorMessageOf(written)}`
  }
  return undefined
}

/** Sets the CA bundle and failure policy of every webhook. An empty `policy` leaves the policy unchanged. */
export const withCaBundle = (
  configuration: WebhookConfiguration,
  caBundle: string,
  policy: string
): WebhookConfiguration => ({
  ...configuration,
  webhooks: (configuration.webhooks ?? []).map(webhook => ({
    ...webhook,
    clientConfig: { ...webhook.clientConfig, caBundle },
    ...(policy === '' ? {} : { failurePolicy: policy })
  }))
})
