// Tests what is learned from runs without faults, and how anomalies become findings.

import t from 'tap'
import {
  type ConfirmationRuns,
  learnReference,
  mergeIntoFindings,
  type PlanKind,
  type RecordedRun,
  type Reference,
  stateFingerprint
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

/**
 * Builds the run of an operator that creates two Secrets, annotates its widget and runs a command. `flaws` lists the
 * deviations from this behaviour.
 */
function buildRun(flaws = '', plan?: `${PlanKind}:${string}`, facts = {}): RecordedRun {
  const script = new RunScript()
  const has = (flaw: string) => flaws.split(' ').includes(flaw)
  script.step('start')
  script.step('create', { silenceMs: has('slow') ? 60_000 : 0 })
  if (plan !== undefined && !has('early')) script.fire()
  script.user.put('Widget web')
  const password = has('wrong') ? 'hunter2-wrong' : 'hunter2-right'
  if (!has('first')) script.operator.put('Secret first', { data: { salt: btoa(script.randomSuffix()) } })
  if (!has('second')) script.operator.put('Secret second', { data: { password: btoa(password) } })
  script.operator.put('ConfigMap web', {
    data: { url: `db://${has('second') ? '' : password}`, ...(has('spare') && { spare: '1' }) }
  })
  if (!has('mark')) script.operator.put('Widget web', { metadata: { annotations: { markedAt: script.time() } } })
  if (!has('command')) script.exec('web-0', 'enable')
  script.operator.put('Widget web', { status: { ready: !has('ready') } })
  script.step('delete')
  script.user.remove('Widget web')
  if (has('back')) script.operator.put('Widget web')
  for (const key of ['Secret first', 'Secret second', 'ConfigMap web'])
    if (script.get(key)) script.kubernetes.remove(key)
  Object.assign(script.facts, facts)
  return script.run(plan && { id: plan, kind: plan.split(':')[0] as PlanKind, step: 'create' })
}

const salt = 'Secret default/first .data.salt'

t.test('learning a reference masks random values and excludes outlier runs', async t => {
  const rows: [name: string, runs: string[], outliers: number[], masks: string[]][] = [
    ['random values are masked', ['', '', ''], [], [salt]],
    ['a run that lacks an object is an outlier', ['second', '', '', ''], [0], [salt]],
    ['two runs that lack an object are outliers', ['second', '', 'second', '', ''], [0, 2], [salt]],
    ['a run that does not reach the status is an outlier', ['', 'ready', '', ''], [1], [salt]],
    ['a run that has not written a field yet is an outlier', ['', '', 'mark', ''], [2], [salt]],
    ['a run that omits a command is an outlier', ['command', '', '', ''], [0], [salt]],
    ['a run that hit a bug is an outlier', ['', 'back', '', ''], [1], [salt]],
    [
      'runs that hit a bug are outliers even if they are the majority',
      ['back', 'back', 'back', '', 'back', 'back'],
      [0, 1, 2, 4, 5],
      [salt]
    ],
    ['behaviour that occurs in every run is intended', Array(6).fill('back'), [], [salt]],
    [
      'a field that only some runs have is masked',
      ['spare', '', ''],
      [],
      ['ConfigMap default/web .data.spare (may be absent)', salt]
    ],
    [
      'if the commands never agree, only the states are compared',
      ['command', '', 'command', '', 'command', ''],
      [],
      [salt]
    ]
  ]
  for (const [name, flaws, outliers, masks] of rows) {
    const runs = flaws.map(runFlaws => buildRun(runFlaws))
    const learned = learnReference(runs)
    const excluded = runs.flatMap((run, index) => (learned.runs.includes(run) ? [] : index))
    t.strictSame([excluded, learned.masks], [outliers, masks], name)
  }
  t.equal(learnReference([buildRun(), buildRun('first'), buildRun()]), undefined)
})

t.test('a state counts as unchanged if only timestamps change', async t => {
  const after = (status: object) => {
    const run = buildRun()
    const [step] = run.steps.slice(1)
    return (overrides: object) =>
      stateFingerprint({
        ...run,
        steps: [{ ...step, objects: step?.objects.map(object => ({ ...object, status: { ...status, ...overrides } })) }]
      } as RecordedRun)
  }
  const text = after({ seen: '2027-01-01T00:00:00Z' })
  t.equal(text({}), text({ seen: '2027-01-01T00:00:09Z' }))
  t.not(text({}), text({ count: 2 }))
})

const extendedTimeout = { isPatient: true }
const once = (flaws: string, plan: `${PlanKind}:${string}`): ConfirmationRuns => ({
  first: buildRun(flaws, plan),
  replays: [],
  controls: []
})
const replayed = (
  flaws: string,
  plan: `${PlanKind}:${string}`,
  replays = [flaws],
  controls = ['']
): ConfirmationRuns => ({
  first: buildRun(flaws, plan),
  replays: replays.map(runFlaws => buildRun(runFlaws, plan, extendedTimeout)),
  controls: controls.map(runFlaws => buildRun(runFlaws, undefined, extendedTimeout))
})
const referenceWith = (...outliers: string[]) =>
  learnReference(['', '', '', ...outliers].map(runFlaws => buildRun(runFlaws))) as Reference

t.test('anomalies are grouped into findings by their cause', async t => {
  const missingSecretId = 'missing:secret:default/second'
  const recreatedId = 'extra:widget:default/web'
  const rows: [name: string, trials: ConfirmationRuns[], findings: string[], outliers?: string[]][] = [
    [
      'one cause in several plans gives one finding',
      [once('second', 'lose:1'), replayed('second', 'kill:1')],
      [`finding ${missingSecretId} kill:1 2/2 0/4 +1`]
    ],
    [
      'another missing object is not hidden in the finding of the first',
      [replayed('second', 'kill:2'), replayed('first second ready', 'kill:1')],
      [`finding ${missingSecretId} kill:2 2/2 0/5 +1`, 'finding missing:secret:default/first kill:1 2/2 0/5 +0']
    ],
    [
      'symptoms that only occur together give one finding',
      [replayed('first second ready', 'kill:1'), once('first second', 'kill:2')],
      ['finding missing:secret:default/first kill:1 2/2 0/4 +1']
    ],
    [
      'a consequence that also occurs on its own is a finding of its own',
      [replayed('command', 'kill:2'), replayed('mark command', 'kill:1')],
      [
        'finding differs:widget:default/web:metadata.annotations.markedAt:absent kill:1 2/2 0/5 +0',
        'finding not-run:exec.default/web-N:.enable kill:2 2/2 0/5 +0'
      ]
    ],
    [
      'two causes with the same consequence give two findings',
      [replayed('first ready', 'kill:1'), replayed('mark ready', 'kill:2')],
      [
        'finding missing:secret:default/first kill:1 2/2 0/5 +0',
        'finding differs:widget:default/web:metadata.annotations.markedAt:absent kill:2 2/2 0/5 +0'
      ]
    ],
    [
      'a race is attributed to the plan that reproduces it',
      [replayed('back', 'kill:1', ['', '']), replayed('back', 'late:1')],
      [`finding ${recreatedId} late:1 2/2 0/5 +1`]
    ],
    [
      'a race is attributed to no plan if none reproduces it',
      [replayed('back', 'kill:1', ['', '']), once('back', 'kill:2'), once('back', 'kill:3')],
      [`finding ${recreatedId} - 1/3 0/4 +3`]
    ],
    [
      'a race is attributed to no plan if it is as common without faults',
      [replayed('back', 'kill:1', ['back'], ['back', 'back'])],
      [`finding ${recreatedId} - 2/2 2/5 +1`]
    ],
    ['a bug in a reference run is a finding', [], [`finding ${recreatedId} - 0/0 1/4 +0`], ['back']],
    ['an incomplete reference run is only a note', [], [`note ${missingSecretId} - 0/0 1/4 +0`], ['second']],
    [
      'an anomaly before the fault is not attributed to the fault',
      [replayed('early back', 'kill:1', [''])],
      [`finding ${recreatedId} - 0/1 1/5 +0`]
    ],
    [
      'an anomaly that disappears with a longer timeout is dropped',
      [replayed('second', 'refuse:1', ['slow']), once('second', 'refuse:2')],
      []
    ],
    [
      'clean replays of one fault kind do not clear another kind',
      [replayed('second', 'refuse:1', ['', '']), once('second', 'kill:1')],
      [`unconfirmed ${missingSecretId} kill:1 1/1 0/4 +1`]
    ],
    [
      'an anomaly that does not reproduce is only a note',
      [replayed('second', 'kill:1', ['', ''])],
      [`note ${missingSecretId} kill:1 1/3 0/4 +0`]
    ]
  ]
  for (const [name, trials, findings, outliers = []] of rows) {
    const lines = mergeIntoFindings(referenceWith(...outliers), trials).map(
      ({ verdict, id, plan, withFault: a, withoutFault: b, otherPlans }) =>
        `${verdict} ${id} ${plan?.id ?? '-'} ${a.times}/${a.of} ${b.times}/${b.of} +${otherPlans.length}`
    )
    t.strictSame(lines, findings, name)
  }
})

t.test('the same bug for two user objects gives one finding', async t => {
  const runWithout = (missingName?: string) => {
    const script = new RunScript()
    script.step('create')
    if (missingName !== undefined) script.fire()
    for (const name of ['web', 'web-two']) script.user.put(`Widget ${name}`)
    for (const name of ['web-tls', 'web-two-tls', 'web-key'])
      if (name !== missingName) script.operator.put(`Secret ${name}`)
    return script.run(missingName === undefined ? undefined : { id: missingName, kind: 'kill', step: 'create' })
  }
  const trials = ['web-tls', 'web-key', 'web-two-tls'].map(name => ({
    first: runWithout(name),
    replays: [],
    controls: []
  }))
  const findings = mergeIntoFindings(learnReference([runWithout(), runWithout(), runWithout()]) as Reference, trials)
  t.strictSame(
    findings.map(({ otherPlans }) => otherPlans),
    [['web-two-tls'], []]
  )
})

t.test('findings contain no Secret values, even if they were copied elsewhere', async t => {
  const exits = [
    { step: 'create', user: 'operator', code: 2, output: `panic: ${btoa('hunter2-wrong')} is not hunter2-wrong` }
  ]
  const trials = [
    replayed('wrong', 'kill:1'),
    { first: buildRun('wrong', 'kill:2', { exits }), replays: [], controls: [] }
  ]
  const findings = mergeIntoFindings(referenceWith(), trials).map(({ run: _, ...finding }) => finding)
  t.strictSame(findings[0]?.lines, [
    'ConfigMap default/web .data.url: db://<secret>, expected db://<secret>',
    'Secret default/second has the wrong .data.password'
  ])
  t.equal(findings[1]?.lines[0], 'panic: <secret> is not <secret>')
  t.notMatch(JSON.stringify(findings), /hunter2|aHVudGVy/i)
})
