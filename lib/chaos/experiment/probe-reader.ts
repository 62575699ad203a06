// Parses a probe with its options and bounds, from an experiment file or from `--probe`. An option that does not apply is an error.

import { Fields } from '../../kubernetes/object/index.js'
import { readSettings } from '../../kubernetes/yaml/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { type Probe, percentiles, probeEveryMs, probeTimeoutMs, readPodProbe, readProbe } from '../probe/index.js'
import type { BoundProbe, Bounds } from './experiment.js'
import { boundsOf, durationOf, shareOf, type ValueReader } from './values.js'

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
export function readProbeFlag(text: string): (BoundProbe & { readonly call: Probe }) | string {
  const plain = text.startsWith('{') ? undefined : readProbe(text)
  if (typeof plain === 'string') return plain
  try {
    const fields = new Fields(plain === undefined ? readSettings(text) : { call: text })
    const { call, ...probe } = readBoundProbe(fields)
    if (fields.faults.length > 0) return `a valid probe (${fields.faults[0]})`
    return typeof call === 'string' ? 'a Service or a pod; --check tests the API' : { ...probe, call }
  } catch (error) {
    return `a YAML map (${(error as Error).message})`
  }
}

export function readBoundProbe(fields: Fields): BoundProbe {
  const text = fields.text('call')
  const timeoutMs = periodOf(fields, 'timeout', 1) ?? probeTimeoutMs
  const everyMsLeast = Math.max(everyMsMin, Math.ceil(timeoutMs / unfinishedMax))
  const everyMs = periodOf(fields, 'every', everyMsLeast) ?? Math.max(isPod(text) ? commandEveryMs : probeEveryMs, everyMsLeast)
  const call = text === 'api/read' || text === 'api/write' ? text : { ...readCall(fields, text), timeoutMs }
  const name = fields.text('name') || (typeof call === 'string' || call.node === undefined ? text : `${text} from ${call.node}`)
  const bounds = {
    answered: boundsAt(fields, 'answered', shareOf),
    longestOutageMs: boundsAt(fields, 'longestOutage', durationOf),
    latencyMs: readLatency(fields.map('latency'), timeoutMs)
  }
  fields.endWithChoices()
  return { path: fields.path, name, call, everyMs, timeoutMs, ...bounds }
}

function periodOf(fields: Fields, name: string, msMin: number): number | undefined {
  const ms = durationOf(fields, name)
  if (ms !== undefined && (ms < msMin || ms > periodMsMax))
    fields.fault(name, `must be from ${formatDuration(msMin)} to ${formatDuration(periodMsMax)}`)
  return ms
}

function boundsAt(fields: Fields, name: string, read: ValueReader): Bounds {
  const own = fields.map(name)
  const bounds = boundsOf(own, read)
  own.endWithChoices()
  return bounds
}

function readLatency(fields: Fields, timeoutMs: number): BoundProbe['latencyMs'] {
  const all = (Object.keys(percentiles) as (keyof typeof percentiles)[]).map(percentile => {
    const bounds = boundsAt(fields, percentile, durationOf)
    if ((bounds.atMost ?? 0) >= timeoutMs)
      fields.fault(percentile, `can never fail, because calls end after ${formatDuration(timeoutMs)}: raise the probe's \`timeout\``)
    return { percentile, bounds }
  })
  fields.endWithChoices()
  return all
}

function readCall(fields: Fields, text: string): Probe {
  const isOfPod = isPod(text)
  const target = isOfPod ? readPodProbe(text) : readProbe(text)
  const options = { ...optionalText(fields, 'node'), ...(isOfPod ? readCommand(fields) : readRequest(fields)) }
  if (typeof target === 'string') {
    fields.fault('call', `must be ${isOfPod || text.startsWith('service/') ? target : 'service/NAME, pod/NAME, api/read or api/write'}`)
    return { text, namespace: '', name: '', path: '/' }
  }
  if (options.protocol === 'tcp' && target.path !== '/') fields.fault('call', 'cannot have a path with protocol: tcp')
  return { ...target, ...options }
}

function optionalText(fields: Fields, name: 'node' | 'body' | 'container'): Partial<Probe> {
  const text = fields.text(name)
  if (fields.names.includes(name) && (fields.raw(name) ?? '') === '') fields.fault(name, 'has no value')
  return text === '' ? {} : { [name]: text }
}

function readCommand(fields: Fields): Partial<Probe> {
  const given = fields.raw('command') ?? ''
  const command = typeof given === 'string' ? ['sh', '-c', given] : fields.texts('command')
  if (String(given) === '') fields.fault('command', 'is required for a pod, such as [pg_isready, -h, db]')
  return { command, ...optionalText(fields, 'container'), ...optionalText(fields, 'body') }
}

function readRequest(fields: Fields): Partial<Probe> {
  if (fields.text('protocol', ['http', 'tcp']) === 'tcp') return { protocol: 'tcp' }
  const body = optionalText(fields, 'body')
  const given = [fields.raw('status')].flat()
  if (!fields.names.includes('status')) return body
  const statuses = given.filter((one): one is number => Number.isInteger(one) && Number(one) >= 200 && Number(one) <= 599)
  if (given.length === 0 || statuses.length < given.length) fields.fault('status', 'must be a status from 200 to 599, or a list of them')
  return { ...body, statuses }
}
