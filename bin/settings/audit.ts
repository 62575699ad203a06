// Reads kube-apiserver's audit flags (apiserver, pkg/server/options/audit.go).

import { closeSync, mkdirSync, openSync } from 'node:fs'
import * as path from 'node:path'
import type { ApiserverSettings, AuditDeliveryOptions } from '../../lib/kubernetes/apiserver/index.js'
import type { FlagValues } from './flag-values.js'
import { invalidConfigError, readConfigFile } from './parse-config-file.js'
import { readWebhookKubeconfig } from './webhook-kubeconfig.js'

type AuditSettings = NonNullable<ApiserverSettings['audit']>

const megabyte = 1 << 20
const dayMs = 86_400_000
const logMegabytesDefault = 100
const int32Max = 2 ** 31 - 1
const modes = ['batch', 'blocking', 'blocking-strict'] as const

export async function readAuditSettings(flags: FlagValues): Promise<AuditSettings | undefined> {
  const policyFile = flags.text('audit-policy-file')
  const [log, webhook] = [readLogSettings(flags), readWebhookSettings(flags)]
  if (policyFile === undefined && log === undefined && webhook === undefined) return undefined
  if (policyFile === undefined || (log === undefined && webhook === undefined))
    throw new Error(
      'auditing needs both --audit-policy-file and a destination: --audit-log-path or --audit-webhook-config-file'
    )
  const { parseAuditPolicy } = await import('../../lib/kubernetes/apiserver/index.js')
  const parsed = parseAuditPolicy(readConfigFile('audit-policy-file', policyFile))
  if (!parsed.ok) throw invalidConfigError('audit-policy-file', policyFile, parsed.faults)
  return { policy: parsed.policy, log, webhook }
}

function readLogSettings(flags: FlagValues): AuditSettings['log'] {
  const file = flags.text('audit-log-path')
  if (file === undefined) return undefined
  const rotation = {
    bytesMax: (flags.count('audit-log-maxsize', 0, [0, 1 << 20]) || logMegabytesDefault) * megabyte,
    backupsMax: flags.count('audit-log-maxbackup', 0, [0, 1 << 20]),
    ageMsMax: flags.count('audit-log-maxage', 0, [0, 1 << 20]) * dayMs,
    isCompressed: flags.isOn('audit-log-compress')
  }
  return {
    path: file === '-' ? file : ensureWritable(path.resolve(file)),
    rotation,
    format: flags.choice('audit-log-format', ['json', 'legacy']) ?? 'json',
    // By default, upstream blocks each request until its audit event is logged. Kabuki does so only if
    // `--audit-log-mode` asks for it.
    delivery: readDeliverySettings(flags, 'log', { batchEventsMax: int32Max, batchWaitMs: 0, isThrottled: false })
  }
}

const webhookRetryMs = 10_000

function readWebhookSettings(flags: FlagValues): AuditSettings['webhook'] {
  const file = flags.text('audit-webhook-config-file')
  if (file === undefined) return undefined
  return {
    server: readWebhookKubeconfig('audit-webhook-config-file', file),
    retryMs: flags.durationMs('audit-webhook-initial-backoff', webhookRetryMs),
    delivery: readDeliverySettings(flags, 'webhook', { batchEventsMax: 400, batchWaitMs: 30_000, isThrottled: true })
  }
}

interface DeliveryDefaults {
  readonly batchEventsMax: number
  readonly batchWaitMs: number
  readonly isThrottled: boolean
}

const [perSecondDefault, burstDefault, waitingDefault] = [10, 15, 10_000]
const [eventBytesDefault, batchBytesDefault] = [100 << 10, 10 << 20]

function readDeliverySettings(
  flags: FlagValues,
  backend: 'log' | 'webhook',
  defaults: DeliveryDefaults
): AuditDeliveryOptions {
  const name = (suffix: string): string => `audit-${backend}-${suffix}`
  const positive = [1, int32Max] as const
  flags.choice(name('version'), ['audit.k8s.io/v1'])
  const isThrottled = flags.has(name('batch-throttle-enable'))
    ? flags.isOn(name('batch-throttle-enable'))
    : defaults.isThrottled
  const eventBytesMax = flags.count(name('truncate-max-event-size'), eventBytesDefault, positive)
  const batchBytesMax = flags.count(name('truncate-max-batch-size'), batchBytesDefault, positive)
  if (batchBytesMax < eventBytesMax)
    throw new Error(`--${name('truncate-max-batch-size')} must not be less than the maximum event size`)
  return {
    mode: flags.choice(name('mode'), modes) ?? 'batch',
    waitingMax: flags.count(name('batch-buffer-size'), waitingDefault, positive),
    batchEventsMax: flags.count(name('batch-max-size'), defaults.batchEventsMax, positive),
    batchWaitMs: flags.durationMs(name('batch-max-wait'), defaults.batchWaitMs),
    ...(isThrottled && {
      throttle: {
        perSecond: flags.count(name('batch-throttle-qps'), perSecondDefault, positive),
        burst: flags.count(name('batch-throttle-burst'), burstDefault, positive)
      }
    }),
    ...(flags.isOn(name('truncate-enabled')) && { truncation: { eventBytesMax, batchBytesMax } })
  }
}

/** As in upstream, an unwritable log prevents the start. */
function ensureWritable(file: string): string {
  try {
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
    closeSync(openSync(file, 'a', 0o600))
    return file
  } catch (error) {
    throw new Error(`--audit-log-path ${file} cannot be written: ${(error as NodeJS.ErrnoException).code}`)
  }
}
