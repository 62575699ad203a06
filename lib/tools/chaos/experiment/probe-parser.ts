// Parses a probe with its options and bounds, from an experiment file or from `--probe`. An option that does not apply
// is an error.

import { ConfigReader } from '../../../kubernetes/object/index.js'
import { readSettings } from '../../../kubernetes/yaml/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import {
  type Probe,
  parsePodProbe,
  parseServiceProbe,
  percentiles,
  probeIntervalMs,
  probeTimeoutMs,
  serviceEntries
} from '../probe/index.js'
import type { ProbeWithBounds } from './experiment.js'
import { readBoundsAt, readDuration, readPercentage } from './value-parsers.js'

const everyMsMin = 20
/**
 * Command probes run less often by default, because each call starts a process, which takes CPU time from the pods that
 * are measured.
 */
const commandEveryMs = 500
const periodMsMax = 10_000
/** The number of one probe's calls that may be unfinished at a time. */
const unfinishedMax = 50

const isPod = (call: string): boolean => /^pods?\//.test(call)

/**
 * Parses `service/web`, or a YAML map such as `{ call: service/db, protocol: tcp }`. For invalid input, it returns a
 * string that describes what was expected.
 */
export function readProbeFlag(
  text: string
): (ProbeWithBounds & { readonly call: Probe; readonly fields: object }) | string {
  const plain = text.startsWith('{') ? undefined : parseServiceProbe(text)
  if (typeof plain === 'string') return plain
  try {
    const written = plain === undefined ? readSettings(text) : { call: text }
    const fields = new ConfigReader(written)
    const { call, ...probe } = readProbeWithBounds(fields)
    if (fields.faults.length > 0) return `a valid probe (${fields.faults[0]})`
    return typeof call === 'string'
      ? 'a Service or a pod; random faults test the API by themselves'
      : { ...probe, call, fields: written as object }
  } catch (error) {
    return `a YAML map (${(error as Error).message})`
  }
}

export function readProbeWithBounds(fields: ConfigReader): ProbeWithBounds {
  const text = fields.text('call')
  const timeoutMs = readPeriod(fields, 'timeout', 1) ?? probeTimeoutMs
  const everyMsLeast = Math.max(everyMsMin, Math.ceil(timeoutMs / unfinishedMax))
  const everyMs =
    readPeriod(fields, 'every', everyMsLeast) ?? Math.max(isPod(text) ? commandEveryMs : probeIntervalMs, everyMsLeast)
  const call = text === 'api/read' || text === 'api/write' ? text : { ...readCall(fields, text), timeoutMs }
  const name = fields.text('name') || (typeof call === 'string' ? text : defaultNameOf(call))
  const bounds = {
    answered: readBoundsAt(fields, 'answered', readPercentage),
    longestOutageMs: readBoundsAt(fields, 'longestOutage', readDuration),
    latencyMs: readLatency(fields.map('latency'), timeoutMs)
  }
  fields.endWithChoices()
  return { path: fields.path, name, call, everyMs, timeoutMs, ...bounds }
}

const defaultNameOf = ({ text, via, from, node }: Probe): string =>
  [text, via && `via ${via}`, from && `from ${from.text}`, node && `${from ? 'on' : 'from'} ${node}`]
    .filter(Boolean)
    .join(' ')

function readPeriod(fields: ConfigReader, name: string, msMin: number): number | undefined {
  const ms = readDuration(fields, name)
  if (ms !== undefined && (ms < msMin || ms > periodMsMax))
    fields.fault(name, `must be from ${formatDuration(msMin)} to ${formatDuration(periodMsMax)}`)
  return ms
}

function readLatency(fields: ConfigReader, timeoutMs: number): ProbeWithBounds['latencyMs'] {
  const all = (Object.keys(percentiles) as (keyof typeof percentiles)[]).map(percentile => {
    const bounds = readBoundsAt(fields, percentile, readDuration)
    if ((bounds.atMost ?? 0) >= timeoutMs)
      fields.fault(
        percentile,
        `can never fail, because calls end after ${formatDuration(timeoutMs)}: raise the probe's \`timeout\``
      )
    return { percentile, bounds }
  })
  fields.endWithChoices()
  return all
}

function readCall(fields: ConfigReader, text: string): Probe {
  const isPodProbe = isPod(text)
  const target = isPodProbe ? parsePodProbe(text) : parseServiceProbe(text)
  const options = {
    ...optionalText(fields, 'node'),
    ...(isPodProbe ? readCommand(fields) : { ...readRequest(fields), ...readEntry(fields), ...readClientPod(fields) }),
    ...(!isPodProbe && !fields.flag('dns', true) && { skipsDns: true })
  }
  if (typeof target === 'string') {
    fields.fault(
      'call',
      `must be ${isPodProbe || text.startsWith('service/') ? target : 'service/NAME, pod/NAME, api/read or api/write'}`
    )
    return { text, namespace: '', name: '', path: '/' }
  }
  if (options.protocol === 'tcp' && target.path !== '/') fields.fault('call', 'cannot have a path with protocol: tcp')
  return { ...target, ...options }
}

function readEntry(fields: ConfigReader): Partial<Probe> {
  const via = serviceEntries.find(entry => entry === fields.text('via', serviceEntries))
  if (via === 'ingress' && fields.raw('protocol') === 'tcp') fields.fault('via', 'cannot be ingress with protocol: tcp')
  if (via !== undefined && via !== 'nodePort' && fields.names.includes('node'))
    fields.fault('node', `does not apply to a call via ${via}`)
  if (fields.names.includes('host') && fields.raw('protocol') === 'tcp' && !fields.names.includes('from'))
    fields.fault('host', 'does not apply to protocol: tcp, except with `from`')
  const host = optionalText(fields, 'host')
  if (!/^[!-~]*$/.test(host.host ?? '')) fields.fault('host', 'must be a host name, such as shop.example')
  return { ...(via && { via }), ...host }
}

function readClientPod(fields: ConfigReader): Partial<Probe> {
  const text = fields.text('from')
  if (!fields.names.includes('from')) return {}
  if (fields.names.includes('via'))
    fields.fault('from', 'cannot be combined with `via`, whose client is outside the cluster')
  const pod = parsePodProbe(text)
  if (typeof pod !== 'string') return { from: { text, namespace: pod.namespace, name: pod.name } }
  fields.fault('from', `must be ${pod}`)
  return {}
}

function optionalText(fields: ConfigReader, name: 'node' | 'host' | 'body' | 'container'): Partial<Probe> {
  const text = fields.text(name)
  if (fields.names.includes(name) && (fields.raw(name) ?? '') === '') fields.fault(name, 'has no value')
  return text === '' ? {} : { [name]: text }
}

function readCommand(fields: ConfigReader): Partial<Probe> {
  const raw = fields.raw('command') ?? ''
  const command = typeof raw === 'string' ? ['sh', '-c', raw] : fields.texts('command')
  if (String(raw) === '') fields.fault('command', 'is required for a pod, such as [pg_isready, -h, db]')
  return { command, ...optionalText(fields, 'container'), ...optionalText(fields, 'body') }
}

function readRequest(fields: ConfigReader): Partial<Probe> {
  if (fields.text('protocol', ['http', 'tcp']) === 'tcp') return { protocol: 'tcp' }
  const body = optionalText(fields, 'body')
  const raw = [fields.raw('status')].flat()
  if (!fields.names.includes('status')) return body
  const statuses = raw.filter(
    (status): status is number => Number.isInteger(status) && Number(status) >= 200 && Number(status) <= 599
  )
  if (raw.length === 0 || statuses.length < raw.length)
    fields.fault('status', 'must be a status from 200 to 599, or a list of them')
  return { ...body, statuses }
}
