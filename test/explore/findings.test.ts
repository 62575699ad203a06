// Tests what is learned from runs without faults, and how anomalies become findings.

import t from 'tap'
import { fold, learn, type PlanKind, type Reference, type Run, splitOf, stateText, type Trial } from '../../lib/explore/analysis/index.js'
import { Script } from './scripted-run.js'

/**
 * Builds the run of an operator that creates two Secrets, annotates its widget and runs a command. `flaws` lists the
 * deviations from this behaviour.
 */
function played(flaws = '', plan?: `${PlanKind}:${string}`, facts = {}): Run {
  const s = new Script()
  const has = (flaw: string) => flaws.split(' ').includes(flaw)
  s.step('start')
  s.step('create', { silenceMs: has('slow') ? 60_000 : 0 })
  if (plan !== undefined && !has('early')) s.fire()
  s.user.put('Widget web')
  const password = has('wrong') ? 'hunter2-wrong' : 'hunter2-right'
  if (!has('first')) s.operator.put('Secret first', { data: { salt: btoa(s.word()) } })
  if (!has('second')) s.operator.put('Secret second', { data: { password: btoa(password) } })
  s.operator.put('ConfigMap web', { data: { url: `db://${has('second') ? '' : password}`, ...(has('spare') && { spare: '1' }) } })
  if (!has('mark')) s.operator.put('Widget web', { metadata: { annotations: { markedAt: s.time() } } })
  if (!has('command')) s.exec('web-0', 'enable')
  s.operator.put('Widget web', { status: { ready: !has('ready') } })
  s.step('delete')
  s.user.remove('Widget web')
  if (has('back')) s.operator.put('Widget web')
  for (const key of ['Secret first', 'Secret second', 'ConfigMap web']) if (s.get(key)) s.kubernetes.remove(key)
  Object.assign(s.facts, facts)
  return s.run(plan && { id: plan, kind: plan.split(':')[0] as PlanKind, step: 'create' })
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
    ['a field that only some runs have is masked', ['spare', '', ''], [], ['ConfigMap default/web .data.spare (may be absent)', salt]],
    ['if the commands never agree, only the states are compared', ['command', '', 'command', '', 'command', ''], [], [salt]]
  ]
  for (const [name, flaws, outliers, masks] of rows) {
    const runs = flaws.map(one => played(one))
    const learnt = learn(runs)
    t.strictSame(learnt.reference && [learnt.outliers.map(run => runs.indexOf(run)), learnt.reference.masks], [outliers, masks], name)
  }
  t.strictSame(learn([played(), played('first'), played()]), {
    differences: [
      'after create: Secret default/first .data.salt is absent (1 of 3 runs)',
      'after create: Secret default/first exists (2 of 3 runs)'
    ]
  })
})

t.test('the step at which all runs diverge is found if no two runs have the same states', async t => {
  const rows: [name: string, runs: string[], step: string | undefined][] = [
    ['all runs diverge in the create step', ['', 'first', 'ready', 'first ready'], 'create'],
    ['two runs diverge only in the delete step', ['', 'first', 'ready', 'back'], 'delete'],
    ['two runs are identical', ['', 'first', 'ready', ''], undefined],
    ['two runs differ only in their commands', ['', 'first', 'ready', 'command'], undefined]
  ]
  for (const [name, flaws, step] of rows) t.equal(splitOf(flaws.map(one => played(one))), step, name)
})

t.test('a state counts as unchanged if only timestamps change', async t => {
  const after = (status: object) => {
    const run = played()
    const [step] = run.steps.slice(1)
    return (more: object) =>
      stateText({
        ...run,
        steps: [{ ...step, objects: step?.objects.map(object => ({ ...object, status: { ...status, ...more } })) }]
      } as Run)
  }
  const text = after({ seen: '2027-01-01T00:00:00Z' })
  t.equal(text({}), text({ seen: '2027-01-01T00:00:09Z' }))
  t.not(text({}), text({ count: 2 }))
})

t.test('a counter that grows on a timer does not count as a state change', async t => {
  const ticking = (ticks: number, { field = 'checks', everyMs = 2_000, isWorking = false } = {}): Run => {
    const s = new Script()
    s.step('start')
    s.step('create')
    s.user.put('Widget web')
    for (let count = 0; count <= ticks; count++) {
      if (isWorking) s.operator.put('ConfigMap web', { data: { count } })
      s.operator.put('Widget web', { status: { [field]: count } })
    }
    const run = s.run()
    for (const [at, request] of run.history.entries()) Object.assign(request, { atMs: at * everyMs })
    return run
  }
  const learnt = (more = {}) => learn([ticking(5, more), ticking(5, more), ticking(5, more)]).reference as Reference
  t.strictSame(learnt().masks, ['Widget default/web .status.checks'], 'the counter is masked even if all runs reached the same value')
  for (const more of [{ field: 'replicas' }, { everyMs: 50 }, { isWorking: true }])
    t.strictSame(learnt(more).masks, [], `the counter is not masked with ${JSON.stringify(more)}`)
  const moves = (ticks: number, options = {}) => {
    const run = ticking(ticks)
    const [start, step] = run.steps
    const next = { ...step, objects: step?.objects.map(object => ({ ...object, status: { checks: ticks + 1 } })) }
    return stateText(run, options) !== stateText({ ...run, steps: [start, next] } as Run, options)
  }
  t.equal(moves(1), true, 'the first increments count as changes')
  t.equal(moves(5), false, 'increments are ignored once the counter is recognized')
  t.equal(moves(1, { reference: learnt() }), false, 'increments are ignored if the reference masks the counter')
  t.equal(moves(1, { ignore: ['.status.checks'] }), false, 'increments are ignored if the user ignores the field')
  t.equal(moves(5, { reference: learnt({ everyMs: 50 }) }), true, 'increments count as changes if the reference has no such counter')
})

const patient = { isPatient: true }
const once = (flaws: string, plan: `${PlanKind}:${string}`): Trial => ({ first: played(flaws, plan), replays: [], controls: [] })
const replayed = (flaws: string, plan: `${PlanKind}:${string}`, replays = [flaws], controls = ['']): Trial => ({
  first: played(flaws, plan),
  replays: replays.map(one => played(one, plan, patient)),
  controls: controls.map(one => played(one, undefined, patient))
})
const referenceWith = (...outliers: string[]) => learn(['', '', '', ...outliers].map(one => played(one))).reference as Reference

t.test('anomalies are grouped into findings by their cause', async t => {
  const second = 'missing:secret:default/second'
  const back = 'extra:widget:default/web'
  const rows: [name: string, trials: Trial[], findings: string[], outliers?: string[]][] = [
    [
      'one cause in several plans gives one finding',
      [once('second', 'lose:1'), replayed('second', 'kill:1')],
      [`finding ${second} kill:1 2/2 0/4 +1`]
    ],
    [
      'an earlier fault with more missing objects joins the same finding',
      [replayed('second', 'kill:2'), once('first second ready', 'kill:1')],
      [`finding ${second} kill:2 2/2 0/4 +1`]
    ],
    [
      'a consequence on its own joins the finding of its cause',
      [once('command', 'kill:2'), replayed('mark command', 'kill:1')],
      ['finding differs:widget:default/web:metadata.annotations.markedAt kill:1 2/2 0/4 +1']
    ],
    [
      'two causes with the same consequence give two findings',
      [replayed('first ready', 'kill:1'), replayed('mark ready', 'kill:2')],
      [
        'finding missing:secret:default/first kill:1 2/2 0/5 +0',
        'finding differs:widget:default/web:metadata.annotations.markedAt kill:2 2/2 0/5 +0'
      ]
    ],
    [
      'a race is attributed to the plan that reproduces it',
      [replayed('back', 'kill:1', ['', '']), replayed('back', 'late:1')],
      [`finding ${back} late:1 2/2 0/5 +1`]
    ],
    [
      'a race is attributed to no plan if none reproduces it',
      [replayed('back', 'kill:1', ['', '']), once('back', 'kill:2'), once('back', 'kill:3')],
      [`finding ${back} - 1/3 0/4 +3`]
    ],
    [
      'a race is attributed to no plan if it is as common without faults',
      [replayed('back', 'kill:1', ['back'], ['back', 'back'])],
      [`finding ${back} - 2/2 2/5 +1`]
    ],
    ['a bug in a reference run is a finding', [], [`finding ${back} - 0/0 1/4 +0`], ['back']],
    ['an incomplete reference run is only a note', [], [`note ${second} - 0/0 1/4 +0`], ['second']],
    [
      'an anomaly before the fault is not attributed to the fault',
      [replayed('early back', 'kill:1', [''])],
      [`finding ${back} - 0/1 1/5 +0`]
    ],
    [
      'an anomaly that disappears with a longer timeout is dropped',
      [replayed('second', 'refuse:1', ['slow']), once('second', 'refuse:2')],
      []
    ],
    [
      'clean replays of one fault kind do not clear another kind',
      [replayed('second', 'refuse:1', ['', '']), once('second', 'kill:1')],
      [`unconfirmed ${second} kill:1 1/1 0/4 +1`]
    ],
    ['an anomaly that does not reproduce is only a note', [replayed('second', 'kill:1', ['', ''])], [`note ${second} kill:1 1/3 0/4 +0`]]
  ]
  for (const [name, trials, findings, outliers = []] of rows) {
    const lines = fold(referenceWith(...outliers), trials).map(
      ({ verdict, id, plan, withFault: a, withoutFault: b, otherPlans }) =>
        `${verdict} ${id} ${plan?.id ?? '-'} ${a.times}/${a.of} ${b.times}/${b.of} +${otherPlans.length}`
    )
    t.strictSame(lines, findings, name)
  }
})

t.test('the same bug for two user objects gives one finding', async t => {
  const lacking = (lacked?: string) => {
    const s = new Script()
    s.step('create')
    if (lacked !== undefined) s.fire()
    for (const name of ['web', 'web-two']) s.user.put(`Widget ${name}`)
    for (const name of ['web-tls', 'web-two-tls', 'web-key']) if (name !== lacked) s.operator.put(`Secret ${name}`)
    return s.run(lacked === undefined ? undefined : { id: lacked, kind: 'kill', step: 'create' })
  }
  const trials = ['web-tls', 'web-key', 'web-two-tls'].map(name => ({ first: lacking(name), replays: [], controls: [] }))
  const findings = fold(learn([lacking(), lacking(), lacking()]).reference as Reference, trials)
  t.strictSame(
    findings.map(({ otherPlans }) => otherPlans),
    [['web-two-tls'], []]
  )
})

t.test('findings contain no Secret values, even if they were copied elsewhere', async t => {
  const exits = [{ step: 'create', user: 'operator', code: 2, output: `panic: ${btoa('hunter2-wrong')} is not hunter2-wrong` }]
  const trials = [replayed('wrong', 'kill:1'), { first: played('wrong', 'kill:2', { exits }), replays: [], controls: [] }]
  const findings = fold(referenceWith(), trials).map(({ run: _, ...finding }) => finding)
  t.strictSame(findings[0]?.lines, [
    'ConfigMap default/web .data.url: db://<secret>, expected db://<secret>',
    'Secret default/second has the wrong .data.password'
  ])
  t.equal(findings[1]?.lines[0], 'panic: <secret> is not <secret>')
  t.notMatch(JSON.stringify(findings), /hunter2|aHVudGVy/i)
})
