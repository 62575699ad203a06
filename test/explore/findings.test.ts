// Tests what is learned from runs without faults, and how alarms become findings.

import t from 'tap'
import { fold, learn, type PlanKind, type Reference, type Run, splitOf, stateText, type Trial } from '../../lib/explore/analysis/index.js'
import { Script } from './scripted-run.js'

/** An operator that makes two Secrets, marks its widget and runs a command, but for what `flaws` says. */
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

t.test('learning', async t => {
  const rows: [name: string, runs: string[], outliers: number[], masks: string[]][] = [
    ['what differs by chance is masked', ['', '', ''], [], [salt]],
    ['an object that one run lacks is not learnt', ['second', '', '', ''], [0], [salt]],
    ['nor that two lack it', ['second', '', 'second', '', ''], [0, 2], [salt]],
    ['nor a status that is not reached', ['', 'ready', '', ''], [1], [salt]],
    ['nor a field that one run has not written yet', ['', '', 'mark', ''], [2], [salt]],
    ['a run that leaves a command out is no reference', ['command', '', '', ''], [0], [salt]],
    ['nor one that a bug struck', ['', 'back', '', ''], [1], [salt]],
    ['even if it struck most', ['back', 'back', 'back', '', 'back', 'back'], [0, 1, 2, 4, 5], [salt]],
    ['what happens every time is meant', Array(6).fill('back'), [], [salt]],
    ['a field that comes and goes is masked', ['spare', '', ''], [], ['ConfigMap default/web .data.spare (may be absent)', salt]],
    ['if commands never agree, states are enough', ['command', '', 'command', '', 'command', ''], [], [salt]]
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

t.test('more runs are in vain if no two have the same states', async t => {
  const rows: [name: string, runs: string[], step: string | undefined][] = [
    ['each ends in its own way', ['', 'first', 'ready', 'first ready'], 'create'],
    ['two part only later', ['', 'first', 'ready', 'back'], 'delete'],
    ['two are alike', ['', 'first', 'ready', ''], undefined],
    ['two differ only in their commands', ['', 'first', 'ready', 'command'], undefined]
  ]
  for (const [name, flaws, step] of rows) t.equal(splitOf(flaws.map(one => played(one))), step, name)
})

t.test('a state is the same while only times are written', async t => {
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

t.test('a number that grows by a timer', async t => {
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
  t.strictSame(learnt().masks, ['Widget default/web .status.checks'], 'is masked, even if all runs got equally far')
  for (const more of [{ field: 'replicas' }, { everyMs: 50 }, { isWorking: true }])
    t.strictSame(learnt(more).masks, [], `but not with ${JSON.stringify(more)}`)
  const moves = (ticks: number, options = {}) => {
    const run = ticking(ticks)
    const [start, step] = run.steps
    const next = { ...step, objects: step?.objects.map(object => ({ ...object, status: { checks: ticks + 1 } })) }
    return stateText(run, options) !== stateText({ ...run, steps: [start, next] } as Run, options)
  }
  t.equal(moves(1), true, 'is movement at first')
  t.equal(moves(5), false, 'and not once it has shown what it is')
  t.equal(moves(1, { reference: learnt() }), false, 'nor if the reference has it')
  t.equal(moves(1, { ignore: ['.status.checks'] }), false, 'nor if it is ignored')
  t.equal(moves(5, { reference: learnt({ everyMs: 50 }) }), true, 'but always if only a fault sets it off')
})

const patient = { isPatient: true }
const once = (flaws: string, plan: `${PlanKind}:${string}`): Trial => ({ first: played(flaws, plan), replays: [], controls: [] })
const replayed = (flaws: string, plan: `${PlanKind}:${string}`, replays = [flaws], controls = ['']): Trial => ({
  first: played(flaws, plan),
  replays: replays.map(one => played(one, plan, patient)),
  controls: controls.map(one => played(one, undefined, patient))
})
const referenceWith = (...outliers: string[]) => learn(['', '', '', ...outliers].map(one => played(one))).reference as Reference

t.test('folding', async t => {
  const second = 'missing:secret:default/second'
  const back = 'extra:widget:default/web'
  const rows: [name: string, trials: Trial[], findings: string[], outliers?: string[]][] = [
    ['one cause in many plans', [once('second', 'lose:1'), replayed('second', 'kill:1')], [`finding ${second} kill:1 2/2 0/4 +1`]],
    [
      'more is missing after an earlier write',
      [replayed('second', 'kill:2'), once('first second ready', 'kill:1')],
      [`finding ${second} kill:2 2/2 0/4 +1`]
    ],
    [
      'a consequence alone joins its cause',
      [once('command', 'kill:2'), replayed('mark command', 'kill:1')],
      ['finding differs:widget:default/web:metadata.annotations.markedAt kill:1 2/2 0/4 +1']
    ],
    [
      'two causes with one consequence stay two',
      [replayed('first ready', 'kill:1'), replayed('mark ready', 'kill:2')],
      [
        'finding missing:secret:default/first kill:1 2/2 0/5 +0',
        'finding differs:widget:default/web:metadata.annotations.markedAt kill:2 2/2 0/5 +0'
      ]
    ],
    [
      'a racy bug is blamed on the plan that repeats it',
      [replayed('back', 'kill:1', ['', '']), replayed('back', 'late:1')],
      [`finding ${back} late:1 2/2 0/5 +1`]
    ],
    [
      'and on none if none does',
      [replayed('back', 'kill:1', ['', '']), once('back', 'kill:2'), once('back', 'kill:3')],
      [`finding ${back} - 1/3 0/4 +3`]
    ],
    ['nor if it is as common without', [replayed('back', 'kill:1', ['back'], ['back', 'back'])], [`finding ${back} - 2/2 2/5 +1`]],
    ['a bug in a reference is a finding', [], [`finding ${back} - 0/0 1/4 +0`], ['back']],
    ['a reference that was cut short is not', [], [`note ${second} - 0/0 1/4 +0`], ['second']],
    ['an alarm before the fault is not its doing', [replayed('early back', 'kill:1', [''])], [`finding ${back} - 0/1 1/5 +0`]],
    ['what heals with more patience is nothing', [replayed('second', 'refuse:1', ['slow']), once('second', 'refuse:2')], []],
    [
      'but says nothing of another kind of fault',
      [replayed('second', 'refuse:1', ['', '']), once('second', 'kill:1')],
      [`unconfirmed ${second} kill:1 1/1 0/4 +1`]
    ],
    ['what does not repeat is a note', [replayed('second', 'kill:1', ['', ''])], [`note ${second} kill:1 1/3 0/4 +0`]]
  ]
  for (const [name, trials, findings, outliers = []] of rows) {
    const lines = fold(referenceWith(...outliers), trials).map(
      ({ verdict, id, plan, withFault: a, withoutFault: b, otherPlans }) =>
        `${verdict} ${id} ${plan?.id ?? '-'} ${a.times}/${a.of} ${b.times}/${b.of} +${otherPlans.length}`
    )
    t.strictSame(lines, findings, name)
  }
})

t.test('the same mistake for two objects of the user is one finding', async t => {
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

t.test('no value of a Secret is in a finding, wherever it was copied to', async t => {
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
