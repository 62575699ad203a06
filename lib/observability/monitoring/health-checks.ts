// Serves a group of health checks, such as `/readyz`, and each check below it, such as `/readyz/shutdown`.
//
// etcd and Kubernetes have the same paths and parameters for this, but their responses differ.

import type { Flow } from '../../runtime/actor/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { type EndpointResponse, notFound, parseTarget, textResponse } from './endpoint.js'

/** A check returns the reason why it fails, or undefined if it passes. */
export type HealthCheck = () => Flow<string | undefined> | string | undefined
/** The checks by the name of their group, such as `readyz`, and then by their own name. */
export type HealthChecks = Readonly<Record<string, Readonly<Record<string, HealthCheck>>>>

interface CheckResult {
  readonly name: string
  readonly failure: string | undefined
  readonly isExcluded: boolean
}

interface HealthReport {
  readonly group: string
  readonly results: readonly CheckResult[]
  readonly isHealthy: boolean
  readonly isVerbose: boolean
  /** Whether the request named one check. */
  readonly isSingle: boolean
}

export function* serveHealthChecks(
  groups: HealthChecks,
  target: string,
  format: (report: HealthReport) => EndpointResponse
): Flow<EndpointResponse> {
  const { path, valuesOf } = parseTarget(target)
  const [, group = '', only] = /^\/([^/]+)(?:\/(.+))?$/.exec(path) ?? []
  const checks = Object.entries(getOwn(groups, group) ?? {}).filter(([name]) => only === undefined || name === only)
  if (checks.length === 0) return notFound
  const results: CheckResult[] = []
  for (const [name, check] of checks) {
    const isExcluded = only === undefined && valuesOf('exclude').includes(name)
    const result = isExcluded ? undefined : check()
    results.push({ name, isExcluded, failure: typeof result === 'object' ? yield* result : result })
  }
  const isHealthy = results.every(({ failure }) => failure === undefined)
  return format({ group, results, isHealthy, isVerbose: valuesOf('verbose').length > 0, isSingle: only !== undefined })
}

/** The format of k8s.io/apiserver's pkg/server/healthz. */
export function formatKubernetesHealth({
  group,
  results,
  isHealthy,
  isVerbose,
  isSingle
}: HealthReport): EndpointResponse {
  if (isHealthy && (isSingle || !isVerbose)) return textResponse(200, 'ok')
  if (isSingle) return textResponse(500, `internal server error: ${results[0]?.failure}\n`)
  const lines = results.map(({ name, failure, isExcluded }) =>
    failure === undefined
      ? `[+]${name} ${isExcluded ? 'excluded: ok' : 'ok'}\n`
      : `[-]${name} failed: reason withheld\n`
  )
  return textResponse(isHealthy ? 200 : 500, `${lines.join('')}${group} check ${isHealthy ? 'passed' : 'failed'}\n`)
}

/** The format of etcd's server/etcdserver/api/etcdhttp/health.go. */
export function formatEtcdHealth({ results, isHealthy, isVerbose }: HealthReport): EndpointResponse {
  const lines = results
    .filter(({ isExcluded }) => !isExcluded)
    .map(({ name, failure }) => (failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`))
  if (!isHealthy) return textResponse(503, `${lines.join('')}\n`)
  return textResponse(200, `${isVerbose ? lines.join('') : ''}ok\n`)
}
