// Converts a finding's run into a trace file for the playground, with the writes, each object version, the steps and
// the fault.
//
// The trace is built from the run's history, so the clusters record nothing extra. It has no reads, no watch events,
// and no writes to Events or Leases.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import { formatTraceLine, type TracedObject, type TraceRecord, traceVersion } from '../../../runtime/trace/index.js'
import type { Finding } from './findings.js'
import { NameNormalizer, noNamePatterns } from './name-normalizer.js'
import { phasesOf, type RecordedRun, type StoreChange, type TimelineMark } from './recorded-run.js'

const apiServerAddress = 'control-0/apiserver'
const methods: Readonly<Record<string, string>> = {
  create: 'POST',
  update: 'PUT',
  patch: 'PATCH',
  get: 'GET',
  list: 'GET',
  watch: 'GET'
}
/** Restarts and no-op requests are still shown for this long after the last change. */
const afterChangeMs = 2_000
/**
 * The history has no arrival times. A request is drawn arriving soon after it was sent, because a fault may hold its
 * response.
 */
const transitMsMax = 10
const marginUs = 20_000
const visibleRangeUsMax = 60_000_000 // The longest time range that the playground displays at once.

type ToTraceTime = (atMs: number) => number

export function buildFindingTrace({ run, title, lines, step, id }: Finding): string {
  const beganMs = Math.min(
    run.marks[0]?.atMs ?? Number.POSITIVE_INFINITY,
    ...run.history.slice(0, 1).map(entry => entry.atMs - entry.tookMs)
  )
  const clock: ToTraceTime = atMs => Math.max(0, Math.round((atMs - beganMs) * 1000))
  const phases = phasesOf(run)
  const operators = new Set(phases.flatMap(({ requests }) => requests.map(({ user }) => user)))
  const changes = phases.flatMap(({ changes }) => changes)
  const addressOf = (user: string): string => (operators.has(user) ? `operator/${user}` : componentOf(user))
  const writes = run.history.filter(({ resource }) => resource !== 'events' && resource !== 'leases')
  const shown = visibleRangeOf(run, step, clock)
  const records: TraceRecord[] = [
    ...[apiServerAddress, ...new Set(writes.map(({ user }) => addressOf(user)))].map(address =>
      actorRecord(address, 0, false)
    ),
    ...[...operators].flatMap(user => operatorProcessRecords(user, run.marks, clock)),
    ...run.marks
      .filter(({ what }) => what !== 'judged')
      .map(({ atMs, what, text }) => actionRecord(clock(atMs), what, text)),
    ...writes.flatMap((entry, index) =>
      messageRecords(entry, 2 * index + 1, addressOf(entry.user), pathOf(entry, changes), clock)
    ),
    ...objectRecords(changes, run, clock),
    { what: 'verdict', atUs: shown.toUs - marginUs / 2, guarantee: title, excerpt: lines.join('\n') },
    // This record extends the trace to the end of the visible range.
    { what: 'clock', atUs: shown.toUs + 1, clusterMs: beganMs + shown.toUs / 1000, scale: 1 }
  ]
  const head = formatTraceLine({
    what: 'trace',
    version: traceVersion,
    source: 'cluster',
    title: `kabuki explore: ${id}`,
    beganMs,
    shown
  })
  records.sort((a, b) => a.atUs - b.atUs)
  return head + records.map(formatTraceLine).join('')
}

/**
 * Returns the time range to display. It runs from the step with the fault to the operator's last activity in the
 * failing step, and excludes the idle wait after that.
 */
function visibleRangeOf(
  run: RecordedRun,
  step: string,
  clock: ToTraceTime
): { readonly fromUs: number; readonly toUs: number } {
  const { changes = [], requests = [] } = run.steps.find(({ name }) => name === step) ?? {}
  const fault = run.marks.findLast(({ what }) => what === 'fault')
  const revisions = new Set(changes.map(({ revision }) => revision))
  const lastOf = (timed: readonly { readonly atMs: number }[]): number =>
    timed.reduce((last, { atMs }) => Math.max(last, atMs), 0)
  const changedMs =
    lastOf([...run.history.filter(({ revision }) => revisions.has(revision ?? 0)), ...(fault ? [fault] : [])]) ||
    lastOf(run.marks)
  const lastMs = Math.max(
    changedMs,
    lastOf([...requests, ...run.marks].filter(({ atMs }) => atMs <= changedMs + afterChangeMs))
  )
  const firstMs = lastOf(run.marks.filter(({ what, atMs }) => what === 'step' && atMs <= (fault?.atMs ?? changedMs)))
  const toUs = clock(lastMs) + marginUs
  return { fromUs: Math.max(0, toUs - visibleRangeUsMax, clock(firstMs) - marginUs), toUs }
}

function componentOf(user: string): string {
  const node = /^system:node:(.+)$/.exec(user)?.[1]
  if (node !== undefined) return `${node}/kubelet`
  if (user === 'system:kube-scheduler') return 'control-0/scheduler'
  return user.startsWith('system:') ? 'control-0/controller-manager' : 'client/steps'
}

function actorRecord(address: string, atUs: number, isDown: boolean): TraceRecord {
  const actor = address.slice(address.indexOf('/') + 1)
  return {
    what: 'actor',
    atUs,
    address,
    actor,
    thread: address,
    state: isDown ? 'down' : 'running',
    reason: '',
    facts: {}
  }
}

/**
 * Returns the start and exit records of one operator process, which the playground draws as a dashed line while it is
 * down. Marks identify the process by its user name.
 */
function operatorProcessRecords(user: string, marks: readonly TimelineMark[], clock: ToTraceTime): TraceRecord[] {
  const processMarks = marks.filter(
    ({ what, text }) => (what === 'started' || what === 'ended') && text.split(' ').includes(user)
  )
  return processMarks.map(({ what, atMs }) => actorRecord(`operator/${user}`, clock(atMs), what === 'ended'))
}

const actionRecord = (atUs: number, deed: string, text: string): TraceRecord => ({
  what: 'deed',
  atUs,
  deed,
  text,
  targets: [],
  isHarm: deed === 'fault'
})

/**
 * Reconstructs a request's URL path. The history does not record the API version, so it is taken from an object of the
 * same group.
 */
function pathOf(
  { apiGroup, resource, subresource, namespace, name }: HistoryEntry,
  changes: readonly StoreChange[]
): string {
  const versioned =
    changes.find(({ object }) => object.apiVersion?.startsWith(`${apiGroup}/`))?.object.apiVersion ?? `${apiGroup}/v1`
  const parts = [
    apiGroup === '' ? 'api/v1' : `apis/${versioned}`,
    namespace && `namespaces/${namespace}`,
    resource,
    name,
    subresource
  ]
  return `/${parts.filter(Boolean).join('/')}`
}

const arrivalMs = ({ atMs, tookMs }: HistoryEntry): number => atMs - tookMs + Math.min(tookMs / 2, transitMsMax)

function messageRecords(
  entry: HistoryEntry,
  id: number,
  client: string,
  path: string,
  clock: ToTraceTime
): TraceRecord[] {
  const { verb, code, changed, fault, atMs, tookMs } = entry
  const [sentUs, arrivedUs, atUs] = [clock(atMs - tookMs), clock(arrivalMs(entry)), clock(atMs)]
  const responseParts = [
    code === 0 ? 'no response' : code,
    changed ? 'stored' : 'nothing changed',
    ...(fault === undefined ? [] : ['hit by the fault'])
  ]
  const request = {
    id,
    cause: 0,
    from: client,
    to: apiServerAddress,
    kind: 'ask',
    type: 'request',
    text: `${methods[verb] ?? 'DELETE'} ${path}`
  }
  const response = {
    id: id + 1,
    cause: id,
    from: apiServerAddress,
    to: client,
    kind: 'answer',
    type: '',
    text: responseParts.join(', ')
  }
  return [
    { what: 'message', sentUs, atUs: arrivedUs, ...request },
    { what: 'message', sentUs: arrivedUs, atUs, ...response, ...(code === 0 && { isLost: true }) }
  ]
}

/**
 * Converts store changes into trace records. Each gets the arrival time of its request, adjusted so that time never
 * goes backwards.
 */
function objectRecords(
  changes: readonly StoreChange[],
  { history, secrets = [] }: RecordedRun,
  clock: ToTraceTime
): TraceRecord[] {
  const names = new NameNormalizer([...secrets, ...changes.map(({ object }) => object)], noNamePatterns)
  const times = new Map(history.flatMap(entry => entry.changes.map(({ revision }) => [revision, arrivalMs(entry)])))
  let atUs = 0
  return changes.map(({ revision, key, type, object }) => {
    atUs = Math.max(atUs, clock(times.get(revision) ?? 0))
    const { managedFields: _, ...metadata } = object.metadata
    const traced = type === 'deleted' ? null : withoutSecrets({ ...object, metadata } as TracedObject, names)
    return { what: 'object', atUs, revision, key: key.replace(/^\/registry\//, ''), object: traced }
  })
}

/** Operators copy the values of Secrets into ConfigMaps, variables and statuses, where nothing shows their origin. */
function withoutSecrets(object: TracedObject, names: NameNormalizer): TracedObject {
  const text = JSON.stringify(object, (_, value) => (typeof value === 'string' ? names.withoutSecrets(value) : value))
  return { ...JSON.parse(text), kind: object.kind }
}
