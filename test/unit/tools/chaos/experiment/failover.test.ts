// Tests in virtual time when a fault ends before the failover that its experiment relies on.

import t from 'tap'
import { resolvedFlow } from '../../../../../lib/kubernetes/kubelet/container-runtime-interface.js'
import { runConcurrently, sleep } from '../../../../../lib/tools/chaos/experiment/index.js'
import { StepExecutor } from '../../../../../lib/tools/chaos/experiment/step-executor.js'
import { fault, fileOf, losesWrites, parse, run } from './scripted-database.js'

const never = Number.POSITIVE_INFINITY
const done = value => ({ done: true, value })
const items = ['db-0', 'db-1'].map(name => ({
  metadata: { name, namespace: 'default' },
  spec: { nodeName: `node-of-${name}` },
  status: { phase: 'Running' }
}))

/** The primary changes at `failoverMs`. Writes stop until `writesMs`, or until the fault ends. */
function isFailoverMissing(steps: object[], failoverMs: number, writesMs: number): boolean {
  const experiment = parse(JSON.stringify({ ...JSON.parse(fileOf()), steps }))
  let nowMs = 0
  let endMs = never
  const host = {
    nowMs: () => nowMs,
    faults: () => done({ faults: nowMs < endMs ? [{ id: 'a' }] : [], ended: [] }),
    inject({ action, forMs = never, targets }) {
      endMs = action === 'heal' ? nowMs : forMs
      return done({ id: 'a', targets })
    }
  }
  const exec = () => resolvedFlow({ stdout: nowMs < failoverMs ? 'db-0' : 'db-1', failure: '' })
  const workload = {
    context: { host, workload: experiment.workload, pods: { exec, nodeAt: String } },
    *awaitWrites(_count, withinMs) {
      const waitMs = Math.min(writesMs, endMs) - nowMs
      yield* sleep(host, Math.min(waitMs, withinMs))
      return { holds: waitMs <= withinMs }
    }
  }
  const executor = new StepExecutor(host, { list: () => resolvedFlow({ ok: true, value: { items } }) }, {}, workload)
  let isFinished = false
  function* runSteps() {
    for (const step of experiment.steps) yield* executor.execute(step)
    yield* executor.heal()
    isFinished = true
    return true
  }
  for (const _ of runConcurrently([runSteps(), executor.watchTargets(() => isFinished)])) nowMs += 100
  return executor.periods(0)[0].isFailoverMissing
}

t.test('a failover is missing if the experiment relies on one, and its fault ends first', async t => {
  const partition = (target, more = {}) => ({ fault: { action: 'partition', targets: [target], ...more } })
  const primary = { podFrom: 'find-primary' }
  const awaitFailover = { wait: { failover: true }, within: '30s' }
  for (const [title, steps, failoverMs, writesMs, expected] of [
    ['the command names another pod in time', [partition(primary), { wait: '20s' }], 10_000, 0, false],
    ['the steps end first', [partition(primary), { wait: '2s' }], 10_000, 0, true],
    ['the fault ends first', [partition(primary, { for: '2s' }), { wait: '20s' }], 10_000, 0, true],
    ['the wait outlasts writes to the old primary', [partition(primary), awaitFailover], 10_000, 0, false],
    ['the command never names another pod', [partition(primary), awaitFailover], never, 0, true],
    ['writes resume during the fault', [partition('worker-1'), awaitFailover], never, 10_000, false],
    ['writes never resume', [partition('worker-1'), awaitFailover], never, never, true],
    ['writes resume because the fault ends', [partition('worker-1', { for: '5s' }), awaitFailover], never, never, true],
    ['a named target needs no failover', [partition('worker-1'), { wait: '2s' }], never, never, false],
    ['an echoed name needs no failover', [partition({ podFrom: 'echo db-0' }), { wait: '2s' }], never, 0, false],
    ['a restart needs no failover', [{ fault: { action: 'kill', targets: [primary] } }], never, 0, false]
  ] as const)
    t.equal(isFailoverMissing([...steps], failoverMs, writesMs), expected, title)
})

t.test('a missing failover takes away the pass of a data check, but not its failure', async t => {
  const steps = [{ ...fault, isFailoverMissing: true }]
  t.match(run({ steps }), { result: 'unknown', summary: /the partition of db-0 ended before a failover/ })
  t.equal(run({ steps, write: losesWrites }).result, 'failed')
})
