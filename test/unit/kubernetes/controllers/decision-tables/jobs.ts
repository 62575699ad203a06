// Tests when a Job finishes, which pods it needs, and how its finished pods are counted.

import t from 'tap'
import {
  buildJobSnapshot,
  trackingFinalizer
} from '../../../../../lib/kubernetes/controllers/job/classify-and-count-pods.js'
import {
  countReleasedPods,
  finishJob,
  recordFinishedPods
} from '../../../../../lib/kubernetes/controllers/job/finished-pod-accounting.js'
import {
  formatIndexSet,
  hasIndex,
  indexCount,
  indexSetOf,
  intersectionSize,
  missingIndexes,
  parseIndexSet,
  unionIndexSets
} from '../../../../../lib/kubernetes/controllers/job/index-set.js'
import {
  podFinishTimeMs,
  remainingBackoffMs,
  updateBackoffRecord
} from '../../../../../lib/kubernetes/controllers/job/job-back-off.js'
import {
  evaluateFinishedCondition,
  isComplete,
  jobCondition,
  planPods
} from '../../../../../lib/kubernetes/controllers/job/job-plan.js'
import { buildJobPod } from '../../../../../lib/kubernetes/controllers/job/job-pod.js'
import {
  matchPodFailurePolicy,
  matchSuccessPolicy
} from '../../../../../lib/kubernetes/controllers/job/job-policies.js'
import { explainFinish, holdOfJob } from '../../../../../lib/kubernetes/controllers/job/job-reasons.js'
import { jobExpiresAtMs } from '../../../../../lib/kubernetes/controllers/job/ttl-after-finished.js'
import { validateJobStatus } from '../../../../../lib/kubernetes/kinds/batch/job-status-validation.js'
import type { Job, JobSpec, JobStatus, Pod } from '../../../../../lib/kubernetes/kinds/index.js'
import { ago, nowMs, pod } from './fixture-objects.js'

const job = (spec: Partial<JobSpec> = {}, status: JobStatus = {}): Job => ({
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: { name: 'j', namespace: 'default', uid: 'uid-j' },
  spec: {
    parallelism: 2,
    completions: 3,
    backoffLimit: 6,
    template: { spec: { containers: [{ name: 'c', image: 'i' }] } },
    ...spec
  },
  status: { startTime: ago(10), ...status }
})

const indexed = (spec: Partial<JobSpec> = {}, status: JobStatus = {}): Job =>
  job({ completionMode: 'Indexed', ...spec }, status)

interface JobPodOptions {
  phase?: string
  index?: number
  deleted?: boolean
  released?: boolean // Whether the tracking finalizer has been removed from the pod.
  failures?: number
  endedAgo?: number
  code?: number
  restarts?: number
  conditions?: { type: string; status: string }[]
}

/**
 * Builds a pod from its name. The first letter is the state: r = running, p = pending, s = succeeded, f = failed, d =
 * being deleted. A digit is the completion index.
 */
function podOf(name: string, traits: JobPodOptions = {}): Pod {
  const phase =
    { r: 'Running', s: 'Succeeded', f: 'Failed', d: 'Running', p: 'Pending' }[name[0] as string] ?? 'Running'
  const index = traits.index ?? (/\d/.test(name) ? Number(/\d/.exec(name)?.[0]) : undefined)
  const basePod = pod(name, {
    phase: traits.phase ?? phase,
    deleted: traits.deleted ?? name.startsWith('d'),
    restarts: traits.restarts ?? 0
  })
  const annotations = {
    ...(index === undefined ? {} : { 'batch.kubernetes.io/job-completion-index': String(index) }),
    ...(traits.failures === undefined ? {} : { 'batch.kubernetes.io/job-index-failure-count': String(traits.failures) })
  }
  const terminated = { exitCode: traits.code ?? 0, finishedAt: ago(traits.endedAgo ?? 100) }
  const isFinished = basePod.status?.phase === 'Failed' || basePod.status?.phase === 'Succeeded'
  return {
    ...basePod,
    metadata: { ...basePod.metadata, annotations, finalizers: traits.released === true ? [] : [trackingFinalizer] },
    status: {
      ...basePod.status,
      conditions: traits.conditions ?? basePod.status?.conditions ?? [],
      containerStatuses: (basePod.status?.containerStatuses ?? []).map(containerStatus =>
        isFinished ? { ...containerStatus, state: { terminated } } : containerStatus
      )
    }
  }
}

const pods = (names: string): Pod[] => (names === '' ? [] : names.split(' ').map(name => podOf(name)))
const snapshotOf = (input: Job, list: readonly Pod[]) => buildJobSnapshot(input, list)

t.test('sets of completion indexes are parsed, merged and formatted', async t => {
  const table: [text: string, completions: number, canonical: string, count: number][] = [
    ['', 5, '', 0],
    ['0', 5, '0', 1],
    ['0,1', 5, '0,1', 2],
    ['0-2', 5, '0-2', 3],
    ['0,1,2', 5, '0-2', 3],
    ['1,3-5,7', 9, '1,3-5,7', 5],
    ['1,3-5,7', 5, '1,3,4', 3],
    ['3,x,4', 9, '3,4', 2],
    ['7', 5, '', 0]
  ]
  for (const [text, completions, canonical, count] of table) {
    const set = parseIndexSet(text, completions)
    t.strictSame(
      [formatIndexSet(set), indexCount(set)],
      [canonical, count],
      `"${text}" is parsed with ${completions} completions`
    )
  }
  const unionCases: [string, string, string][] = [
    ['', '', ''],
    ['0-2', '3', '0-3'],
    ['0,4', '2', '0,2,4'],
    ['0-9', '3-4', '0-9'],
    ['5', '1-4', '1-5']
  ]
  for (const [a, b, both] of unionCases)
    t.equal(
      formatIndexSet(unionIndexSets(parseIndexSet(a, 99), parseIndexSet(b, 99))),
      both,
      `the union of "${a}" and "${b}"`
    )
  t.equal(formatIndexSet(indexSetOf([4, 2, 3, 2])), '2-4')
  t.ok(hasIndex(parseIndexSet('1,3-5', 9), 4))
  t.notOk(hasIndex(parseIndexSet('1,3-5', 9), 2))
  t.equal(intersectionSize(parseIndexSet('0-4,7', 9), parseIndexSet('3-8', 9)), 3)
  const missing: [string, number, number, number[]][] = [
    ['', 2, 5, [0, 1]],
    ['0,2', 2, 5, [1, 3]],
    ['0-3', 9, 5, [4]],
    ['0-4', 1, 5, []],
    ['1', 9, 3, [0, 2]]
  ]
  for (const [set, count, completions, want] of missing) {
    t.strictSame(
      missingIndexes(parseIndexSet(set, completions), count, completions),
      want,
      `the first ${count} indexes that are missing from "${set}"`
    )
  }
})

t.test('a Job fails or succeeds according to its limits, deadline and policies', async t => {
  const condition = (type: string, reason = 'R') => jobCondition(type, reason, 'm', nowMs)
  const table: [what: string, Job, Pod[], string | undefined][] = [
    ['a Job with running pods continues', job(), pods('ra rb'), undefined],
    ['six failures are allowed', job(), pods('fa fb fc fd fe ff'), undefined],
    [
      'seven failures exceed the backoff limit',
      job(),
      pods('fa fb fc fd fe ff fg'),
      'FailureTarget BackoffLimitExceeded'
    ],
    [
      'failures in the status count towards the limit',
      job({}, { failed: 6 }),
      pods('fa'),
      'FailureTarget BackoffLimitExceeded'
    ],
    [
      'a pod in uncountedTerminatedPods is counted once',
      job({ backoffLimit: 1 }, { uncountedTerminatedPods: { failed: ['uid-fa'] } }),
      pods('fa'),
      undefined
    ],
    ['a terminating pod counts as failed', job({ backoffLimit: 0 }), pods('da'), 'FailureTarget BackoffLimitExceeded'],
    [
      'a terminating pod does not count as failed with podReplacementPolicy Failed',
      job({ backoffLimit: 0, podReplacementPolicy: 'Failed' }),
      pods('da'),
      undefined
    ],
    [
      'the Job fails at its active deadline',
      job({ activeDeadlineSeconds: 10 }),
      pods('ra'),
      'FailureTarget DeadlineExceeded'
    ],
    ['the Job continues before its active deadline', job({ activeDeadlineSeconds: 11 }), pods('ra'), undefined],
    ['the deadline does not apply to a suspended Job', job({ activeDeadlineSeconds: 5, suspend: true }), [], undefined],
    [
      'an existing FailureTarget condition keeps its reason',
      job({}, { conditions: [condition('FailureTarget', 'Old')] }),
      pods('ra'),
      'Failed Old'
    ],
    [
      'success, too',
      job({}, { conditions: [condition('SuccessCriteriaMet', 'Old')] }),
      pods('fa'),
      'SuccessCriteriaMet Old'
    ],
    [
      'container restarts count towards the backoff limit',
      job({ backoffLimit: 2, template: { spec: { restartPolicy: 'OnFailure', containers: [] } } }),
      [podOf('ra', { restarts: 2 })],
      'FailureTarget BackoffLimitExceeded'
    ],
    [
      'the Job continues after one index has failed permanently',
      indexed({ backoffLimitPerIndex: 0 }),
      pods('f0 r1'),
      undefined
    ],
    [
      'the Job fails once all indexes are finished and one has failed',
      indexed({ backoffLimitPerIndex: 0 }),
      pods('f0 s1 s2'),
      'FailureTarget FailedIndexes'
    ],
    [
      'the Job fails when maxFailedIndexes is exceeded',
      indexed({ backoffLimitPerIndex: 0, maxFailedIndexes: 1 }),
      pods('f0 f1 r2'),
      'FailureTarget MaxFailedIndexesExceeded'
    ],
    ['an index below its backoff limit is retried', indexed({ backoffLimitPerIndex: 1 }), pods('f0 s1 s2'), undefined],
    [
      'an index fails when it exceeds its backoff limit',
      indexed({ backoffLimitPerIndex: 1 }),
      [podOf('f0', { failures: 1 }), ...pods('s1 s2')],
      'FailureTarget FailedIndexes'
    ],
    [
      'the Job succeeds when succeededCount is reached',
      indexed({ successPolicy: { rules: [{ succeededCount: 1 }] } }),
      pods('s1'),
      'SuccessCriteriaMet SuccessPolicy'
    ],
    [
      'the Job continues until the required indexes succeed',
      indexed({ successPolicy: { rules: [{ succeededIndexes: '0' }] } }),
      pods('s1'),
      undefined
    ]
  ]
  for (const [title, input, list, want] of table) {
    const end = evaluateFinishedCondition(snapshotOf(input, list), nowMs)
    t.equal(end === undefined ? undefined : `${end.type} ${end.reason}`, want, title)
  }
  const complete: [Job, string, number, boolean][] = [
    [job(), 'sa sb sc', 0, true],
    [job(), 'sa sb sc', 1, false],
    [job(), 'sa sb', 0, false],
    [{ ...job(), spec: { ...job().spec, completions: undefined } as unknown as JobSpec }, 'sa', 0, true],
    [indexed(), 's0 s0b s1', 0, false],
    [indexed(), 's0 s1 s2', 0, true]
  ]
  for (const [input, list, active, want] of complete)
    t.equal(isComplete(snapshotOf(input, pods(list)), active), want, list)
})

t.test('a Job creates and deletes pods to match its parallelism and completions', async t => {
  const workQueueJob = job()
  delete workQueueJob.spec.completions
  const table: [what: string, Job, string, create: string, remove: string][] = [
    ['a new Job creates pods up to its parallelism', job(), '', '- -', ''],
    ['a missing pod is created', job(), 'ra', '-', ''],
    ['pods are created only for the remaining completions', job(), 'sa sb', '-', ''],
    ['no pod is created after all completions', job(), 'sa sb sc', '', ''],
    ['a surplus pending pod is deleted first', job(), 'ra pb rc', '', 'pb'],
    ['a suspended Job deletes its pods', job({ suspend: true }), 'ra rb', '', 'ra rb'],
    ['parallelism 0', job({ parallelism: 0 }), 'ra', '', 'ra'],
    ['a work queue Job creates pods up to its parallelism', workQueueJob, 'ra', '-', ''],
    ['a work queue Job creates no pod after one has succeeded', workQueueJob, 'sa rb', '', ''],
    ['a terminating pod is replaced', job({ parallelism: 1 }), 'da', '-', ''],
    [
      'a terminating pod is not replaced with podReplacementPolicy Failed',
      job({ parallelism: 1, podReplacementPolicy: 'Failed' }),
      'da',
      '',
      ''
    ],
    ['an indexed Job starts with the lowest indexes', indexed(), '', '0 1', ''],
    ['the next index starts when one has succeeded', indexed(), 's0 r1', '2', ''],
    ['a duplicate pod for an index is deleted', indexed(), 'r0 p0b r1', '', 'p0b'],
    ['a pod with an out-of-range index is deleted', indexed(), 'r0 r7', '', 'r7'],
    ['the index of a terminating pod is restarted', indexed(), 'd0 r1', '0', ''],
    [
      'the index of a terminating pod waits with podReplacementPolicy Failed',
      indexed({ podReplacementPolicy: 'Failed', parallelism: 3 }),
      'd0 r1',
      '2',
      ''
    ],
    ['a permanently failed index is not restarted', indexed({ backoffLimitPerIndex: 0 }), 'f0 r1', '2', '']
  ]
  for (const [title, input, list, create, remove] of table) {
    const plan = planPods(snapshotOf(input, pods(list)), undefined, nowMs)
    // biome-ignore format: one thought
    t.strictSame([plan.create.map(index => index ?? '-').join(' '), plan.remove.map(({ metadata }) => metadata.name).sort().join(' ')], [create, remove], title)
  }
  const backingOff = planPods(snapshotOf(job(), pods('')), { failures: 2, lastFailureMs: nowMs - 5_000 }, nowMs)
  t.strictSame([backingOff.create.length, backingOff.afterMs], [0, 15_000], 'pod creation backs off after failures')
  const again = planPods(
    snapshotOf(indexed({ backoffLimitPerIndex: 3 }), [podOf('f0', { endedAgo: 4 }), ...pods('r1 s2')]),
    undefined,
    nowMs
  )
  t.strictSame([again.create, again.afterMs], [[], 6_000], 'a failed index has its own backoff')
})

t.test('the backoff of a Job doubles with each consecutive failure, up to ten minutes', async t => {
  const podEndedAgo = (name: string, endedAgo: number): Pod => podOf(name, { endedAgo })
  t.equal(podFinishTimeMs(podEndedAgo('fa', 7)), nowMs - 7_000)
  t.equal(updateBackoffRecord(undefined, [], []), undefined)
  t.strictSame(updateBackoffRecord(undefined, [], [podEndedAgo('fa', 7), podEndedAgo('fb', 3)]), {
    failures: 2,
    lastFailureMs: nowMs - 3_000
  })
  t.strictSame(updateBackoffRecord({ failures: 3, lastFailureMs: 0 }, [], [podEndedAgo('fa', 7)]), {
    failures: 4,
    lastFailureMs: nowMs - 7_000
  })
  t.equal(
    updateBackoffRecord({ failures: 3, lastFailureMs: 0 }, [podEndedAgo('sa', 5)], [podEndedAgo('fa', 7)]),
    undefined,
    'a success resets the backoff'
  )
  t.strictSame(updateBackoffRecord({ failures: 3, lastFailureMs: 0 }, [podEndedAgo('sa', 5)], [podEndedAgo('fa', 4)]), {
    failures: 1,
    lastFailureMs: nowMs - 4_000
  })
  for (const [failures, seconds] of [
    [0, 0],
    [1, 10],
    [2, 20],
    [3, 40],
    [7, 600],
    [99, 600]
  ] as const) {
    // biome-ignore format: a table
    t.equal(remainingBackoffMs({ failures, lastFailureMs: nowMs }, nowMs), seconds * 1000, `the backoff after ${failures} failures`)
  }
})

t.test('pod failure policies and success policies select the matching rule', async t => {
  const rule = (action: string, onExitCodes?: object, onPodConditions?: object[]) => ({
    action,
    onExitCodes,
    onPodConditions
  })
  const codes = { operator: 'In', values: [3, 42] }
  const other = { operator: 'NotIn', values: [3] }
  const disrupted = [{ type: 'DisruptionTarget', status: 'True' }]
  const table: [
    what: string,
    rules: object[],
    JobPodOptions,
    action: string | undefined,
    counts: boolean,
    fails?: string
  ][] = [
    ['a failure counts if there are no rules', [], { code: 3 }, undefined, true],
    ['an In rule matches a listed exit code', [rule('Ignore', codes)], { code: 42 }, 'Ignore', false],
    ['an In rule does not match another exit code', [rule('Ignore', codes)], { code: 1 }, undefined, true],
    ['a NotIn rule matches an unlisted exit code', [rule('Count', other)], { code: 1 }, 'Count', true],
    ['exit code 0 never matches', [rule('Count', other)], { code: 0 }, undefined, true],
    [
      'a rule for another container does not match',
      [rule('Ignore', { ...codes, containerName: 'x' })],
      { code: 3 },
      undefined,
      true
    ],
    [
      'a rule matches a pod condition',
      [rule('Ignore', undefined, disrupted)],
      { conditions: disrupted },
      'Ignore',
      false
    ],
    ['the first matching rule wins', [rule('FailIndex', codes), rule('Ignore', codes)], { code: 3 }, 'FailIndex', true],
    [
      'a FailJob rule reports the exit code',
      [rule('Ignore', { ...codes, values: [9] }), rule('FailJob', codes)],
      { code: 3 },
      'FailJob',
      true,
      'Container c for pod default/fa failed with exit code 3 matching FailJob rule at index 1'
    ],
    [
      'a FailJob rule reports the pod condition',
      [rule('FailJob', undefined, disrupted)],
      { conditions: disrupted },
      'FailJob',
      true,
      'Pod default/fa has condition DisruptionTarget matching FailJob rule at index 0'
    ]
  ]
  for (const [title, rules, traits, action, counts, failureMessage] of table) {
    const verdict = matchPodFailurePolicy(job({ podFailurePolicy: { rules } } as Partial<JobSpec>), podOf('fa', traits))
    t.strictSame(
      [verdict.action, verdict.countsAsFailure, verdict.jobFailureMessage],
      [action, counts, failureMessage],
      title
    )
  }
  const successes: [rule: object, succeeded: string, boolean][] = [
    [{ succeededIndexes: '0-2' }, '0-2', true],
    [{ succeededIndexes: '0-2' }, '0,1', false],
    [{ succeededIndexes: '0-2', succeededCount: 2 }, '0,1', true],
    [{ succeededIndexes: '0-2', succeededCount: 2 }, '0,3', false],
    [{ succeededCount: 2 }, '0,3', true],
    [{ succeededCount: 2 }, '', false]
  ]
  for (const [input, succeeded, want] of successes) {
    const message = matchSuccessPolicy(
      indexed({ completions: 5, successPolicy: { rules: [input] } }),
      parseIndexSet(succeeded, 5)
    )
    t.equal(
      message,
      want ? 'Matched rules at index 0' : undefined,
      `the rule ${JSON.stringify(input)} with the succeeded indexes "${succeeded}"`
    )
  }
})

t.test('each finished pod is recorded, loses its finalizer, and is counted exactly once', async t => {
  const input = job({}, { succeeded: 1 })
  const snapshot = snapshotOf(input, pods('sa fb rc'))
  const recorded = recordFinishedPods(snapshot, input.status ?? {}, undefined, nowMs)
  t.strictSame(recorded.status.uncountedTerminatedPods, { succeeded: ['uid-sa'], failed: ['uid-fb'] })
  // biome-ignore format: one thought
  t.strictSame(recorded.podsToRelease.map(({ metadata }) => metadata.name), ['sa', 'fb'])
  t.equal(
    finishJob(recorded.status, jobCondition('Complete', '', '', nowMs), nowMs),
    undefined,
    'the Job does not finish while it has uncounted pods'
  )
  t.hasStrict(countReleasedPods(recorded.status, new Set(['uid-rc'])), {
    succeeded: 2,
    failed: 1,
    uncountedTerminatedPods: {}
  })
  t.hasStrict(countReleasedPods(recorded.status, new Set(['uid-sa'])), {
    succeeded: 1,
    failed: 1,
    uncountedTerminatedPods: { succeeded: ['uid-sa'] }
  })
  t.hasStrict(countReleasedPods({ uncountedTerminatedPods: { succeeded: ['uid-sa'] } }, new Set()), {
    succeeded: 1,
    failed: 0
  })
  const again = buildJobSnapshot({ ...input, status: recorded.status }, pods('sa fb rc'))
  t.strictSame([again.succeeded, again.failed], [2, 1], 'a recorded pod is not counted twice')
  const failing = recordFinishedPods(
    snapshotOf(input, pods('rc')),
    {},
    jobCondition('FailureTarget', 'R', 'm', nowMs),
    nowMs
  )
  t.hasStrict(failing, {
    finishedCondition: { type: 'Failed', reason: 'R' },
    status: { uncountedTerminatedPods: { failed: ['uid-rc'] } }
  })
  t.hasStrict(finishJob({ conditions: [] }, failing.finishedCondition, nowMs), { conditions: [{ type: 'Failed' }] })
  t.equal(
    finishJob({ terminating: 1 }, failing.finishedCondition, nowMs),
    undefined,
    'the Job does not finish while a pod is terminating'
  )
  const indexedJob = indexed({ completions: 4 }, { completedIndexes: '0' })
  t.hasStrict(
    recordFinishedPods(snapshotOf(indexedJob, pods('s0 s1 s2 f3')), indexedJob.status ?? {}, undefined, nowMs).status,
    {
      completedIndexes: '0-2',
      succeeded: 3
    }
  )
  t.equal(
    recordFinishedPods(snapshotOf(indexedJob, pods('s4')), indexedJob.status ?? {}, undefined, nowMs).status
      .completedIndexes,
    '0',
    'an out-of-range index is ignored'
  )
  const backingOff = indexed({ backoffLimitPerIndex: 2 })
  t.strictSame(
    recordFinishedPods(snapshotOf(backingOff, pods('f0 r1')), {}, undefined, nowMs).podsToRelease,
    [],
    'a failed pod keeps its finalizer until its index has a replacement'
  )
  t.equal(recordFinishedPods(snapshotOf(backingOff, pods('f0 r0b')), {}, undefined, nowMs).podsToRelease.length, 1)
})

t.test('a new Job pod has the tracking finalizer, its owner and its completion index', async t => {
  const plain = buildJobPod(job(), undefined, undefined)
  t.hasStrict(plain.metadata, {
    generateName: 'j-',
    finalizers: [trackingFinalizer],
    ownerReferences: [{ kind: 'Job', controller: true }]
  })
  const third = buildJobPod(indexed({ backoffLimitPerIndex: 3 }), 2, podOf('f2', { failures: 1 }))
  t.hasStrict(third.metadata, {
    generateName: 'j-2-',
    labels: { 'batch.kubernetes.io/job-completion-index': '2' },
    annotations: { 'batch.kubernetes.io/job-index-failure-count': '2' }
  })
  t.hasStrict(third.spec, { hostname: 'j-2', containers: [{ env: [{ name: 'JOB_COMPLETION_INDEX' }] }] })
})

t.test('a finished Job expires after ttlSecondsAfterFinished', async t => {
  const finishedStatus = { conditions: [{ type: 'Complete', status: 'True', lastTransitionTime: ago(5) }] }
  t.equal(jobExpiresAtMs(job({ ttlSecondsAfterFinished: 7 }, finishedStatus)), nowMs + 2_000)
  t.equal(jobExpiresAtMs(job({ ttlSecondsAfterFinished: 7 })), undefined)
  t.equal(jobExpiresAtMs(job({}, finishedStatus)), undefined)
})

t.test('status validation accepts the start times that the controller writes', async t => {
  const suspended = (status: string, startTime: string): Job =>
    job({}, { startTime, conditions: [{ type: 'Suspended', status }] })
  const invalidFields = (next: Job, old: Job): string[] => validateJobStatus(next, old).map(({ field }) => field)
  t.strictSame(
    invalidFields(suspended('False', ago(0)), suspended('True', ago(10))),
    [],
    'startTime may change when a Job is resumed'
  )
  t.strictSame(
    invalidFields(suspended('False', ago(0)), suspended('False', ago(10))),
    ['status.startTime'],
    'startTime may not change while a Job runs'
  )
  const empty = { ...job({ suspend: true, completions: 0 }), status: {} }
  const conditions = ['SuccessCriteriaMet', 'Complete'].map(type => ({ type, status: 'True' }))
  t.strictSame(
    invalidFields({ ...empty, status: { conditions, completionTime: ago(0) } }, empty),
    [],
    'a suspended Job with zero completions may complete without a startTime'
  )
})

t.test('a deleted pod that succeeds after it was recorded as failed does not complete its Job', async t => {
  const pods = ['s0', 's1', 's2'].map(name => podOf(name, { deleted: name === 's0' }))
  const status = { uncountedTerminatedPods: { failed: [pods[0].metadata.uid] } }
  for (const owner of [job({}, status), indexed({}, status)]) {
    t.hasStrict(buildJobSnapshot(owner, pods), { succeeded: 2, failed: 1 })
    t.notOk(isComplete(buildJobSnapshot(owner, pods), 0))
  }
})

t.test('a failed Job gives the values that the plan compared', async t => {
  const explain = (input: Job, list: readonly Pod[]) => {
    const snapshot = snapshotOf(input, list)
    return explainFinish(snapshot, evaluateFinishedCondition(snapshot, nowMs))
  }
  const perIndex = { backoffLimitPerIndex: 0, backoffLimit: 100 }
  t.equal(
    explain(indexed({ ...perIndex, maxFailedIndexes: 2 }), pods('f0 s1 s2')).reason,
    'all indexes of Job j had finished, and 1 of them had failed'
  )
  t.equal(
    explain(indexed({ ...perIndex, maxFailedIndexes: 1 }), pods('f0 f1')).reason,
    '2 of the indexes of Job j had failed, with a maxFailedIndexes of 1'
  )
  const template = { spec: { containers: [], restartPolicy: 'OnFailure' } }
  t.equal(
    explain(job({ backoffLimit: 3, template }), [podOf('ra', { restarts: 1 }), podOf('db', { restarts: 2 })]).reason,
    'Job j had 3 container restarts and a backoffLimit of 3'
  )
  const podFailurePolicy = { rules: [{ action: 'FailJob', onExitCodes: { operator: 'In', values: [42] } }] }
  const failed = [42, 1].map(code => {
    const failedPod = podOf(`f${'x'.repeat(code)}`, { code })
    return { ...failedPod, metadata: { ...failedPod.metadata, resourceVersion: String(code) } }
  })
  t.strictSame(explain(job({ podFailurePolicy }), failed).causes, [
    { type: 'state', revision: 42, stamp: 'uid-fxxx.0', aspects: ['phase'] }
  ])
})

t.test('a Job that starts no pods names its parallelism, or the back-off of an index', async t => {
  const holdOf = (input: Job, list: readonly Pod[]) => {
    const snapshot = snapshotOf(input, list)
    const backoff = { failures: 5, lastFailureMs: nowMs }
    return holdOfJob(snapshot, planPods(snapshot, backoff, nowMs), backoff)?.text
  }
  t.equal(holdOf(job({ parallelism: 0 }), []), 'runs no pods for {}, because its parallelism is 0')
  t.equal(
    holdOf(indexed({ completions: 1, backoffLimitPerIndex: 2 }), [podOf('f0', { endedAgo: 1 })]),
    'retries the failed indexes of {} only after a back-off'
  )
})
