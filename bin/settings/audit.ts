// Reads kube-apiserver's audit flags (apiserver, pkg/server/options/audit.go).

import { closeSync, mkdirSync, openSync } from 'node:fs'
import * as path from 'node:path'
import type { ApiserverSettings, Delivery } from '../../lib/kubernetes/apiserver/index.js'
import type { Given } from './given.js'
import { faulty, plainOf } from './plain.js'
import { serverOf } from './server-file.js'

type AuditSettings = NonNullable<ApiserverSettings['audit']>

const megabyte = 1 << 20
const dayMs = 86_400_000
const logMegabytesDefault = 100
const most = 2 ** 31 - 1
const modes = ['batch', 'blocking', 'blocking-strict'] as const

export async function auditOf(given: Given): Promise<AuditSettings | undefined> {
  const policyFile = given.text('audit-policy-file')
  const [log, webhook] = [logOf(given), webhookOf(given)]
  if (policyFile === undefined && log === undefined && webhook === undefined) return undefined
  if (policyFile === undefined || (log === undefined && webhook === undefined))
    throw new Error('auditing needs both --audit-policy-file and a destination: --audit-log-path or --audit-webhook-config-file')
  const { auditPolicyOf } = await import('../../lib/kubernetes/apiserver/index.js')
  const read = auditPolicyOf(plainOf('audit-policy-file', policyFile))
  if (!read.ok) throw faulty('audit-policy-file', policyFile, read.faults)
  return { policy: read.policy, log, webhook }
}

function logOf(given: Given): AuditSettings['log'] {
  const file = given.text('audit-log-path')
  if (file === undefined) return undefined
  const rotation = {
    bytesMax: (given.count('audit-log-maxsize', 0, [0, 1 << 20]) || logMegabytesDefault) * megabyte,
    backupsMax: given.count('audit-log-maxbackup', 0, [0, 1 << 20]),
    ageMsMax: given.count('audit-log-maxage', 0, [0, 1 << 20]) * dayMs,
    isCompressed: given.isOn('audit-log-compress')
  }
  return {
    path: file === '-' ? file : writable(path.resolve(file)),
    rotation,
    format: given.choice('audit-log-format', ['json', 'legacy']) ?? 'json',
    // By default, upstream blocks each request until its audit event is logged. Kabuki does so only if `--audit-log-mode` asks for it.
    delivery: deliveryOf(given, 'log', { batchEventsMax: most, batchWaitMs: 0, isThrottled: false })
  }
}

const webhookRetryMs = 10_000

function webhookOf(given: Given): AuditSettings['webhook'] {
  const file = given.text('audit-webhook-config-file')
  if (file === undefined) return undefined
  return {
    server: serverOf('audit-webhook-config-file', file),
    retryMs: given.durationMs('audit-webhook-initial-backoff', webhookRetryMs),
    delivery: deliveryOf(given, 'webhook', { batchEventsMax: 400, batchWaitMs: 30_000, isThrottled: true })
  }
}

interface Usual {
  readonly batchEventsMax: number
  readonly batchWaitMs: number
  readonly isThrottled: boolean
}

const [perSecondDefault, burstDefault, waitingDefault] = [10, 15, 10_000]
const [eventBytesDefault, batchBytesDefault] = [100 << 10, 10 << 20]

function deliveryOf(given: Given, to: 'log' | 'webhook', usual: Usual): Delivery {
  const name = (end: string): string => `audit-${to}-${end}`
  const positive = [1, most] as const
  given.choice(name('version'), ['audit.k8s.io/v1'])
  const isThrottled = given.has(name('batch-throttle-enable')) ? given.isOn(name('batch-throttle-enable')) : usual.isThrottled
  const eventBytesMax = given.count(name('truncate-max-event-size'), eventBytesDefault, positive)
  const batchBytesMax = given.count(name('truncate-max-batch-size'), batchBytesDefault, positive)
  if (batchBytesMax < eventBytesMax) throw new Error(`--${name('truncate-max-batch-size')} must not be less than the maximum event size`)
  return {
    mode: given.choice(name('mode'), modes) ?? 'batch',
    waitingMax: given.count(name('batch-buffer-size'), waitingDefault, positive),
    batchEventsMax: given.count(name('batch-max-size'), usual.batchEventsMax, positive),
    batchWaitMs: given.durationMs(name('batch-max-wait'), usual.batchWaitMs),
    ...(isThrottled && {
      throttle: {
        perSecond: given.count(name('batch-throttle-qps'), perSecondDefault, positive),
        burst: given.count(name('batch-throttle-burst'), burstDefault, positive)
      }
    }),
    ...(given.isOn(name('truncate-enabled')) && { truncation: { eventBytesMax, batchBytesMax } })
  }
}

/** As in upstream, an unwritable log prevents the start. */
function writable(file: string): string {
  try {
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 })
    closeSync(openSync(file, 'a', 0o600))
    return file
  } catch (error) {
    throw new Error(`--audit-log-path ${file} cannot be written: ${(error as NodeJS.ErrnoException).code}`)
  }
}
