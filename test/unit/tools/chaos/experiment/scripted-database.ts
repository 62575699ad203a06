// Runs workloads in virtual time against scripted databases, whose clients misbehave as real ones do.

import { resolvedFlow } from '../../../../../lib/kubernetes/kubelet/container-runtime-interface.js'
import { revealPrivateText } from '../../../../../lib/runtime/trace/index.js'
import { readExperiment, workloadRemarks } from '../../../../../lib/tools/chaos/experiment/index.js'
import type { FaultPeriod } from '../../../../../lib/tools/chaos/experiment/timeline.js'
import { WorkloadRunner } from '../../../../../lib/tools/chaos/experiment/workload/workload-runner.js'

const nodes = ['worker-1', 'worker-2', 'worker-3']
export const fault = { description: 'the partition of db-0', atMs: 8_000, untilMs: 10_000 }
export const endMs = 12_000
export const fileOf = (fields = {}, step: object = { wait: '1s' }) =>
  JSON.stringify({ workload: { image: 'db', check: 'set', write: 'put', read: 'get', ...fields }, steps: [step] })
export const parse = text => readExperiment('x.yaml', text, () => '')

interface Call {
  readonly stored: string[]
  readonly value: string
  readonly node: string
  readonly atMs: number
  readonly isInFault: boolean
  readonly isFinal: boolean
}

/** Returns the command's output or result, or false to behave correctly. */
export type Script = (call: Call) => string | object | false
export const store = ({ stored, value }: Call, result: string | object) => stored.push(value) > 0 && result

interface Database {
  readonly write?: Script
  readonly read?: Script
  readonly stored?: string[]
  /** The volumes of the pod db-0, which runs on worker-1. */
  readonly volumes?: readonly object[]
  readonly faultyVolumes?: readonly object[]
  readonly imitation?: string
}

export function prepare({ write, read, stored = [], volumes, faultyVolumes, imitation }: Database, fields = {}) {
  const { workload } = parse(fileOf(fields))
  let [nowMs, startedMs] = [0, Number.POSITIVE_INFINITY]
  const respondTo = (node, { value: number, script }) => {
    const [value, atMs] = [number && String(number), ++nowMs - startedMs]
    const call = {
      stored,
      value,
      node,
      atMs,
      isInFault: atMs >= fault.atMs && atMs <= fault.untilMs,
      isFinal: atMs >= endMs
    }
    const result = (value ? write : read)?.(call) ?? false
    if (result === false && value) stored.push(value)
    const values = value ? [] : stored.slice(workload.check === 'set' ? 0 : -1)
    const usual = script
      ? { kind: 'command', code: 0, stdout: result === false ? (value ? 'OK\n' : values.join('\n')) : '' }
      : { kind: 'json', type: 'ok', error: '', value: workload.check === 'set' ? values : (values[0] ?? null) }
    return {
      invokedMs: nowMs - 0.5,
      returnedMs: nowMs,
      stdout: '',
      stderr: '',
      ...usual,
      ...(typeof result === 'string' ? { stdout: result } : result)
    }
  }
  const perform = ({ node, requests }) => ({
    done: true,
    value: { clock: 1, responses: [respondTo(node, requests[0])] }
  })
  const topology = () => ({
    done: true,
    value: { machines: nodes.map(name => ({ name, isNode: true })), faultyVolumes }
  })
  const imitations = containers => ({ done: true, value: containers.map(() => imitation ?? null) })
  const server = {
    metadata: { namespace: 'default', name: 'db-0' },
    spec: { nodeName: 'worker-1', containers: [{ image: 'db' }], volumes },
    status: { phase: 'Running' }
  }
  const items = nodes.map(name => ({
    metadata: { name },
    spec: { nodeName: name },
    status: { containerStatuses: [{ state: { running: {} } }] }
  }))
  const respond = () => resolvedFlow({ ok: true, value: { items, revision: '7' } })
  const runner = new WorkloadRunner(
    { nowMs: () => nowMs, perform, topology, imitations } as never,
    { list: respond, apply: respond, listAll: () => resolvedFlow([server]) } as never,
    workload
  )
  for (const _ of runner.prepare()) nowMs += 50
  startedMs = nowMs
  return { runner, startedMs, tick: () => (nowMs += 50), isFinished: () => nowMs >= startedMs + endMs }
}

export function run(
  {
    steps = [],
    unpowered,
    isolated,
    lost,
    atMs = fault.atMs,
    ...database
  }: Database & Partial<FaultPeriod> & { steps?: FaultPeriod[] },
  fields = {}
) {
  const { runner, startedMs, tick, isFinished } = prepare(database, fields)
  for (const _ of runner.run(isFinished)) tick()
  return revealPrivateText(runner.check(startedMs, [...steps, { ...fault, unpowered, isolated, lost, atMs }]).report)
}

export function outcome(...args: Parameters<typeof run>): string {
  try {
    const report = run(...args)
    return [`${report.result}: ${report.summary}`, ...report.warnings, ...workloadRemarks(report)].join('\n')
  } catch (error) {
    return `${error.path}: ${revealPrivateText(error.message)}`
  }
}

export const losesWrites: Script = ({ isInFault }) => isInFault && 'OK'
export const lost = /^failed: \d+ of \d+ acknowledged writes were lost, all during the partition of db-0$/
export const passed = /^passed: .*$/
