// A stand-in for kube-webhook-certgen, which charts such as ingress-nginx and kube-prometheus-stack use for their
// webhook certificates. `create` writes a certificate to a Secret, and `patch` adds its CA to the webhook
// configurations.

import type { Flow } from '../../runtime/actor/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { Arguments } from './arguments.js'
import { askApi, faultOf } from './own-account.js'
import type { Image, Process, Running } from './program.js'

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
    *begin(process): Flow<Running> {
      const [command = ''] = process.argv.slice(1)
      const flags = new Arguments(process.argv.slice(2), flagNames)
      const fault =
        command === 'create'
          ? yield* create(process, flags)
          : command === 'patch'
            ? yield* patch(process, flags)
            : `unknown command ${JSON.stringify(command)} for "kube-webhook-certgen"`
      if (fault !== undefined) process.err(JSON.stringify({ level: 'fatal', msg: fault }))
      process.exit(fault === undefined ? 0 : 1)
      return {}
    }
  }
}

const secretsOf = (flags: Arguments): string => `/api/v1/namespaces/${flags.text('namespace')}/secrets`

/** Creates the Secret unless it exists. Returns an error message, or undefined on success. */
function* create(process: Process, flags: Arguments): Flow<string | undefined> {
  const name = flags.text('secret-name')
  const known = yield* askApi(process, 'GET', `${secretsOf(flags)}/${name}`)
  if (known?.status === 200) return undefined
  if (known?.status !== 404) return `error getting secret: ${faultOf(known)}`
  const made = yield* process.certificate(flags.text('host').split(','))
  if (made === undefined) return 'no certificate could be made'
  // The certificate is self-signed, so it also serves as the CA and no other certificate is trusted.
  const files = {
    [flags.text('ca-name', 'ca')]: made.certPem,
    [flags.text('cert-name', 'cert')]: made.certPem,
    [flags.text('key-name', 'key')]: made.keyPem
  }
  const data = Object.fromEntries(Object.entries(files).map(([file, pem]) => [file, btoa(pem)]))
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name }, type: flags.text('secret-type', 'Opaque'), data }
  const created = yield* askApi(process, 'POST', secretsOf(flags), secret)
  return created?.status === 201 ? undefined : `failed creating secret: ${faultOf(created)}`
}

function* patch(process: Process, flags: Arguments): Flow<string | undefined> {
  const secret = yield* askApi(process, 'GET', `${secretsOf(flags)}/${flags.text('secret-name')}`)
  const ca = getOwn((secret?.body as { readonly data?: Readonly<Record<string, string>> } | undefined)?.data, flags.text('ca-name', 'ca'))
  if (ca === undefined) return `no secret with '${flags.text('secret-name')}' in '${flags.text('namespace')}'`
  for (const kind of ['validating', 'mutating']) {
    if (flags.text(`patch-${kind}`, 'true') === 'false') continue
    const path = `/apis/admissionregistration.k8s.io/v1/${kind}webhookconfigurations/${flags.text('webhook-name')}`
    const found = yield* askApi(process, 'GET', path)
    if (found?.status !== 200) return `failed getting ${kind} webhook: ${faultOf(found)}`
    const written = yield* askApi(
      process,
      'PUT',
      path,
      trusting(found.body as WebhookConfiguration, ca, flags.text('patch-failure-policy'))
    )
    if (written?.status !== 200) return `failed patching ${kind} webhook: ${faultOf(written)}`
  }
  return undefined
}

/** Sets the CA bundle and failure policy of every webhook. An empty `policy` leaves the policy unchanged. */
export const trusting = (configuration: WebhookConfiguration, caBundle: string, policy: string): WebhookConfiguration => ({
  ...configuration,
  webhooks: (configuration.webhooks ?? []).map(webhook => ({
    ...webhook,
    clientConfig: { ...webhook.clientConfig, caBundle },
    ...(policy === '' ? {} : { failurePolicy: policy })
  }))
})
