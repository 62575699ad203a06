// Serves `/flagz` and `/statusz`, either as human-readable text or as config.k8s.io objects (apiserver,
// pkg/server/flagz and statusz).

import { type Gates, versionOf } from '../../feature-gates/index.js'
import { errors, formatTime } from '../../object/index.js'
import { formatYaml } from '../../yaml/index.js'
import { jsonType, parseAccept, yamlType } from '../request/content-negotiation.js'
import type { HttpReply } from '../request/resource-request-and-response.js'
import { textReply } from './health.js'
import type { MonitoringContext } from './metrics.js'

const component = 'apiserver'
const caution =
  'Warning: This endpoint is not meant to be machine parseable, has no formatting compatibility guarantees and is for debugging purposes only.'

interface Zpage {
  readonly kind: string
  readonly fields: object
  readonly lines: readonly string[]
}

export const zpagePaths = (gates: Gates): string[] => [
  ...(gates.has('ComponentFlagz') ? ['/flagz'] : []),
  ...(gates.has('ComponentStatusz') ? ['/statusz'] : [])
]

/**
 * `path` must be one of `zpagePaths`. A structured object is sent only if the Accept header names its kind and version.
 */
export function serveZpage(monitoring: MonitoringContext, path: string, accept = ''): HttpReply {
  const name = path.slice(1)
  const { kind, fields, lines } = name === 'flagz' ? flagz(monitoring) : statusz(monitoring)
  for (const { type, parameters } of parseAccept(accept.trim() || '*/*')) {
    const { as, g, v } = parameters
    if (['text/plain', 'text/*', '*/*'].includes(type) && (as ?? g ?? v) === undefined)
      return textReply(200, ['', `${component} ${name}`, caution, '', ...lines, ''].join('\n'))
    const isSupported = as === kind && g === 'config.k8s.io' && (v === 'v1beta1' || v === 'v1alpha1')
    if (!isSupported || ![jsonType, yamlType, 'application/*', '*/*'].includes(type)) continue
    const object = { kind, apiVersion: `${g}/${v}`, metadata: { name: component }, ...fields }
    const warning = `299 - "This version of the ${name} endpoint is deprecated. Please use a newer version."`
    return {
      ...textReply(200, type === yamlType ? formatYaml(object) : `${JSON.stringify(object)}\n`),
      contentType: `${type === yamlType ? yamlType : jsonType};g=${g};v=${v};as=${kind}`,
      ...(v === 'v1alpha1' && { headers: { warning } })
    }
  }
  throw errors.notAcceptable([jsonType, yamlType, 'text/plain'])
}

function flagz({ flags }: MonitoringContext): Zpage {
  const names = Object.keys(flags).sort()
  return { kind: 'Flagz', fields: { flags }, lines: names.map(name => `${name}=${flags[name]}`) }
}

function statusz({ ctx, gates, startedMs }: MonitoringContext): Zpage {
  const seconds = Math.max(0, Math.floor((ctx.clusterMs - startedMs) / 1000))
  const formatMod60 = (value: number): string => String(Math.floor(value) % 60).padStart(2, '0')
  const fields = {
    startTime: formatTime(startedMs),
    uptimeSeconds: seconds,
    goVersion: 'none',
    binaryVersion: `${versionOf(gates)}.0`,
    emulationVersion: versionOf(gates),
    paths: [...zpagePaths(gates), '/healthz', '/livez', '/metrics', '/readyz', '/version'].sort()
  }
  const lines = [
    `Started: ${fields.startTime}`,
    `Up: ${Math.floor(seconds / 3600)} hr ${formatMod60(seconds / 60)} min ${formatMod60(seconds)} sec`,
    `Go version: ${fields.goVersion}`,
    `Binary version: ${fields.binaryVersion}`,
    `Emulation version: ${fields.emulationVersion}`,
    `Paths: ${fields.paths.join(' ')}`
  ]
  return { kind: 'Statusz', fields, lines }
}
