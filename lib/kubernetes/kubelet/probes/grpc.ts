// Runs a gRPC health check and reports its outcome with upstream's messages (pkg/probe/grpc).

import type { GrpcHealthResponse } from '../../../io/grpc-health/index.js'
import { ask, type Flow } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { versionOf } from '../../feature-gates/index.js'
import { formatGoDuration } from '../crash-back-off.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { type HandlerOutcome, replyGraceMs } from './handler-outcome.js'

export interface GrpcTarget {
  readonly address: string
  readonly port: number
  readonly service: string
  readonly timeoutMs: number
}

/** The names that Go uses for gRPC status codes, indexed by code. */
const codes =
  'OK Canceled Unknown InvalidArgument DeadlineExceeded NotFound AlreadyExists PermissionDenied ResourceExhausted FailedPrecondition Aborted OutOfRange Unimplemented Internal Unavailable DataLoss Unauthenticated'.split(
    ' '
  )
const statuses = ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN']
const serving = 1

export function* probeGrpc(host: PodHost, target: GrpcTarget): Flow<HandlerOutcome> {
  const { address, port, timeoutMs } = target
  const outcome = yield* ask(host.health, timeoutMs + replyGraceMs, 'check', {
    ...target,
    from: host.facts.hostIp,
    userAgent: `kube-probe/${versionOf(host.gates)}`
  })
  if (outcome.ok) return healthOutcome(outcome.value)
  const timeoutText = formatGoDuration(timeoutMs)
  // Upstream keeps dialing until the timeout and then reports this message, whatever prevented the connection.
  if (outcome.error.code === 'unreachable') {
    return failure(
      `timeout: failed to connect service "${joinHostPort(address, port)}" within ${timeoutText}: context deadline exceeded`
    )
  }
  return failure(`timeout: health rpc did not complete within ${timeoutText}`)
}

export function healthOutcome({ code, text, status }: GrpcHealthResponse): HandlerOutcome {
  const name = codes[code] ?? `Code(${code})`
  if (name === 'Unimplemented') {
    return failure(`error: this server does not implement the grpc health protocol (grpc.health.v1.Health): ${text}`)
  }
  if (code !== 0) return failure(`error: health rpc probe failed: rpc error: code = ${name} desc = ${text}`)
  if (status !== serving) return failure(`service unhealthy (responded with "${statuses[status] ?? status}")`)
  return { result: 'success', output: 'service healthy' }
}

const failure = (output: string): HandlerOutcome => ({ result: 'failure', output })
