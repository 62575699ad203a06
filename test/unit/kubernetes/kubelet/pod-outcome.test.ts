// Tests the final phase of a pod for each way in which it can end.

import t from 'tap'
import { deadlineExceeded, newContainerView } from '../../../../lib/kubernetes/kubelet/container-state-snapshot.js'
import { mergeStatus } from '../../../../lib/kubernetes/kubelet/status/patch.js'
import { finalStatus } from '../../../../lib/kubernetes/kubelet/status/phase.js'
import { podStatus } from '../../../../lib/kubernetes/kubelet/status/pod-status.js'

const nowMs = 1_800_000_000_000
const exited = (exitCode: number) => ({ run: { id: 'a', attempt: 0, phase: 'exited', startedAtMs: nowMs, exitCode } })
const backingOff = (exitCode: number) => ({ ...exited(exitCode), waiting: { reason: 'CrashLoopBackOff' } })
const evicted = { cause: 'failed', reason: 'Evicted', message: 'The node was low.', disruption: 'The node was low.' }
const deleted = { cause: 'deleted' }

function statusOf(termination, containers: object, { spec = {}, status = {}, isFinished = true } = {}) {
  const metadata = termination === deleted ? { deletionTimestamp: '2027-01-01T00:00:00Z' } : {}
  const pod: any = { metadata, spec: { restartPolicy: 'Always', containers: [{ name: 'app' }], ...spec }, status }
  const views = new Map(Object.entries(containers).map(([name, view]) => [name, { ...newContainerView, ...view }]))
  const view = { containers: views, podIp: undefined, startedAtMs: nowMs, termination }
  const computed = podStatus(pod, view, { hostIp: 'h', nowMs, isFinished })
  return isFinished ? finalStatus(pod, computed) : computed
}

const summaryOf = ({ phase, reason = '-', initContainerStatuses = [], containerStatuses = [] }): string => {
  const exits = [...initContainerStatuses, ...containerStatuses].map(({ state }) => state.terminated?.exitCode ?? '-')
  return [phase, reason, ...exits].join(' ')
}

t.test('the exit codes decide the final phase, unless the pod has passed its deadline', async t => {
  const init = { spec: { initContainers: [{ name: 'first' }, { name: 'second' }] } }
  const cases = [
    ['evicted, with 0', evicted, { app: exited(0) }, 'Succeeded - 0'],
    ['evicted and killed', evicted, { app: exited(137) }, 'Failed Evicted 137'],
    ['evicted before its start', evicted, {}, 'Failed Evicted 137'],
    ['evicted in a back-off', evicted, { app: backingOff(0) }, 'Failed Evicted 137'],
    ['past its deadline', deadlineExceeded, { app: exited(0) }, 'Failed DeadlineExceeded 0'],
    ['deleted, with 0', deleted, { app: exited(0) }, 'Succeeded - 0'],
    ['deleted in a back-off', deleted, { app: backingOff(1) }, 'Failed - 1'],
    ['deleted before its start', deleted, {}, 'Failed - 137'],
    ['deleted before its init containers', deleted, {}, 'Failed - 137 - -', init],
    ['deleted after its init containers', deleted, { first: exited(0), second: exited(0) }, 'Failed - 0 0 137', init],
    [
      'failed by another client',
      { cause: 'finished' },
      { app: exited(0) },
      'Failed - 0',
      { status: { phase: 'Failed' } }
    ]
  ]
  for (const [name, termination, containers, expected, options] of cases)
    t.equal(summaryOf(statusOf(termination, containers, options)), expected, name)
})

t.test('an eviction shows only once the containers have stopped', async t => {
  const isDisrupted = ({ conditions }) => conditions.some(({ type }) => type === 'DisruptionTarget')
  const stopping = statusOf(evicted, { app: { run: { ...exited(0).run, phase: 'running' } } }, { isFinished: false })
  t.equal(summaryOf(stopping), 'Running - -')
  t.notOk(isDisrupted(stopping))
  t.ok(isDisrupted(statusOf(evicted, { app: exited(0) })))
})

t.test('a status keeps the fields of other components, and a terminal phase', async t => {
  const gate = { type: 'example.com/gate', status: 'True' }
  const ready = { type: 'Ready', status: 'True' }
  const stored = { phase: 'Failed', resourceClaimStatuses: [], conditions: [{ ...ready, status: 'False' }, gate] }
  const merged = mergeStatus(stored, { phase: 'Running', conditions: [ready, { ...gate, status: 'False' }] })
  t.hasStrict(merged, { ...stored, conditions: [ready, gate] })
})
