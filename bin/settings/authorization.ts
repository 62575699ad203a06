// Reads kube-apiserver's authorization flags (kubernetes, pkg/kubeapiserver/options/authorization.go).

import type { ApiserverSettings } from '../../lib/kubernetes/apiserver/index.js'
import type { FlagValues } from './flag-values.js'
import { invalidConfigError, readConfigFile } from './parse-config-file.js'
import { readWebhookKubeconfig } from './webhook-kubeconfig.js'

type Authorizers = NonNullable<ApiserverSettings['authorizers']>
type BuiltIn = Exclude<Authorizers[number]['type'], 'Webhook'>

const modes = ['RBAC', 'Node', 'Webhook', 'AlwaysAllow', 'AlwaysDeny']
const webhookFile = 'authorization-webhook-config-file'
/** These are upstream's defaults for the two cache TTLs and the webhook timeout. */
const [allowedMs, deniedMs, timeoutMs] = [300_000, 30_000, 30_000]

/** Returns undefined for the default authorizers. */
export async function readAuthorizers(flags: FlagValues): Promise<Authorizers | undefined> {
  const flag = 'authorization-config'
  const file = flags.text(flag)
  const requestedModes = flags.list('authorization-mode')
  const unknown = requestedModes.find(mode => !modes.includes(mode))
  if (unknown !== undefined)
    throw new Error(`--authorization-mode ${unknown} is not supported: use ${modes.join(', ')}`)
  if (file === undefined) {
    if (requestedModes.includes('Webhook') !== flags.has(webhookFile))
      throw new Error(`--authorization-mode=Webhook and --${webhookFile} must be used together`)
    // RBAC and Node are the default, because kubelets need both.
    return requestedModes.every(mode => mode === 'RBAC' || mode === 'Node')
      ? undefined
      : requestedModes.map(mode => authorizerForMode(flags, mode))
  }
  if (requestedModes.length > 0 || flags.has(webhookFile))
    throw new Error(`--${flag} can not be specified with --authorization-mode or --authorization-webhook-*`)
  const { parseAuthorizationConfig } = await import('../../lib/kubernetes/apiserver/index.js')
  const parsed = parseAuthorizationConfig(readConfigFile(flag, file))
  if (!parsed.ok) throw invalidConfigError(flag, file, parsed.faults)
  return parsed.authorizers.map(authorizer =>
    authorizer.type === 'Webhook' ? { ...authorizer, server: readWebhookKubeconfig(flag, authorizer.file) } : authorizer
  )
}

function authorizerForMode(flags: FlagValues, mode: string): Authorizers[number] {
  if (mode !== 'Webhook') return { type: mode as BuiltIn }
  return {
    type: 'Webhook',
    name: 'default',
    version: flags.choice('authorization-webhook-version', ['v1', 'v1beta1']) ?? 'v1beta1',
    timeoutMs,
    allowedMs: flags.durationMs('authorization-webhook-cache-authorized-ttl', allowedMs),
    deniedMs: flags.durationMs('authorization-webhook-cache-unauthorized-ttl', deniedMs),
    onFailure: 'NoOpinion',
    conditions: [],
    server: readWebhookKubeconfig(webhookFile, flags.text(webhookFile) ?? '')
  }
}
