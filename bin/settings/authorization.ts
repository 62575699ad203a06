// Reads kube-apiserver's authorization flags (kubernetes, pkg/kubeapiserver/options/authorization.go).

import type { ApiserverSettings } from '../../lib/kubernetes/apiserver/index.js'
import type { Given } from './given.js'
import { faulty, plainOf } from './plain.js'
import { serverOf } from './server-file.js'

type Authorizers = NonNullable<ApiserverSettings['authorizers']>
type BuiltIn = Exclude<Authorizers[number]['type'], 'Webhook'>

const modes = ['RBAC', 'Node', 'Webhook', 'AlwaysAllow', 'AlwaysDeny']
const webhookFile = 'authorization-webhook-config-file'
/** These are upstream's defaults for the two cache TTLs and the webhook timeout. */
const [allowedMs, deniedMs, timeoutMs] = [300_000, 30_000, 30_000]

/** Returns undefined for the default authorizers. */
export async function authorizersOf(given: Given): Promise<Authorizers | undefined> {
  const flag = 'authorization-config'
  const file = given.text(flag)
  const wanted = given.list('authorization-mode')
  const unknown = wanted.find(mode => !modes.includes(mode))
  if (unknown !== undefined) throw new Error(`--authorization-mode ${unknown} is not supported: use ${modes.join(', ')}`)
  if (file === undefined) {
    if (wanted.includes('Webhook') !== given.has(webhookFile))
      throw new Error(`--authorization-mode=Webhook and --${webhookFile} must be used together`)
    // RBAC and Node are the default, because kubelets need both.
    return wanted.every(mode => mode === 'RBAC' || mode === 'Node') ? undefined : wanted.map(mode => byMode(given, mode))
  }
  if (wanted.length > 0 || given.has(webhookFile))
    throw new Error(`--${flag} can not be specified with --authorization-mode or --authorization-webhook-*`)
  const { authorizationOf } = await import('../../lib/kubernetes/apiserver/index.js')
  const read = authorizationOf(plainOf(flag, file))
  if (!read.ok) throw faulty(flag, file, read.faults)
  return read.authorizers.map(one => (one.type === 'Webhook' ? { ...one, server: serverOf(flag, one.file) } : one))
}

function byMode(given: Given, mode: string): Authorizers[number] {
  if (mode !== 'Webhook') return { type: mode as BuiltIn }
  return {
    type: 'Webhook',
    name: 'default',
    version: given.choice('authorization-webhook-version', ['v1', 'v1beta1']) ?? 'v1beta1',
    timeoutMs,
    allowedMs: given.durationMs('authorization-webhook-cache-authorized-ttl', allowedMs),
    deniedMs: given.durationMs('authorization-webhook-cache-unauthorized-ttl', deniedMs),
    onFailure: 'NoOpinion',
    conditions: [],
    server: serverOf(webhookFile, given.text(webhookFile) ?? '')
  }
}
