// Tests how an update is compared with a fresh start.

import t from 'tap'
import {
  canLeaveStep,
  evaluateUpdate,
  findAnomalies,
  learnReference,
  mergeUpdateFindings,
  previewUpdate,
  referenceErrorsOf,
  splitByField
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

type Work = (script: RunScript) => unknown
const steps = { update: 'update', undo: 'undo', fresh: 'create' }
const noop: Work = () => {}
const put =
  (key: string, patch = {}): Work =>
  ({ operator }) =>
    operator.put(key, patch)
const both =
  (...works: Work[]): Work =>
  script =>
    works.map(work => work(script))
const status = (...conditions: object[]): Work => put('Widget web', { status: { conditions } })
const pod = (ready: string, spec = {}): Work =>
  put('Pod web-0', { spec, status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready }] } })

function created(size: string, work: Work): RunScript {
  const script = new RunScript()
  script.step('start')
  script.step('create')
  script.user.put('Widget web', { spec: { size } })
  script.operator.put('Service web')
  work(script)
  return script
}

const reference = learnReference([1, 2, 3].map(() => created('small', noop).run()))

interface Scenario {
  /** What the operator does when an object is created with spec A or spec B. */
  readonly a?: Work
  readonly b?: Work
  /** What the operator does for the update from A to B, and for the update back to A. */
  readonly update?: Work
  readonly undo?: Work
}

function verdictFor(
  { a = noop, b = noop, update = noop, undo = noop }: Scenario,
  overrides = {},
  expected = reference
) {
  const script = created('small', a)
  for (const [name, size, work] of [['update', 'large', update] as const, ['undo', 'small', undo] as const]) {
    script.step(name)
    script.user.put('Widget web', { spec: { size } })
    work(script)
  }
  const fresh = [created('large', b).run(), created('large', b).run()]
  return evaluateUpdate(
    expected,
    { ...steps, ...overrides },
    { fresh, updated: script.run(), storedFresh: created('small', a).run() }
  )
}

const summary = (scenario: Scenario, overrides = {}): string[] =>
  verdictFor(scenario, overrides).symptoms.map(({ id, excuse }) => `${excuse === undefined ? '' : 'note '}${id}`)

const data = (value: string | null): Work => put('ConfigMap web', { data: { key: value } })
const annotated = (value: unknown): Work => put('ConfigMap web', { metadata: { annotations: { mark: value } } })
const claims = (size: string): Work => put('StatefulSet web', { spec: { volumeClaimTemplates: [{ size }] } })
const claim = (size: string): Work => put('PersistentVolumeClaim web', { size })
const variables = (...names: string[]): Work => put('Deployment web', { spec: { env: names.map(name => ({ name })) } })
const running = (...images: string[]): Work =>
  pod('True', { containers: images.map(image => ({ name: image[0], image })) })
const broken = pod('False', { image: 'missing' })
const rejection = { type: 'Applied', status: 'False', message: 'the size cannot be changed' }

const scenarios: [string, Scenario, string[]][] = [
  ['a correct operator has no symptoms', { a: data('1'), b: data('2'), update: data('2'), undo: data('1') }, []],
  [
    'an ignored update is reported',
    { a: data('1'), b: data('2') },
    ['not-applied:configmap:default/web:data.key:lower']
  ],
  [
    'a leftover field is reported',
    { a: data(null), b: data('2'), update: data('2') },
    ['left-behind:configmap:default/web:data.key']
  ],
  [
    'a wrongly applied value is reported',
    { a: data('1'), b: data('2'), update: data('1,2') },
    ['misapplied:configmap:default/web:data.key']
  ],
  ['a leftover object is reported', { b: data('2'), update: data('2') }, ['left-behind:configmap:default/web']],
  ['an object that is never created is reported', { b: data('2') }, ['not-applied:configmap:default/web']],
  [
    'an outdated status is reported',
    { a: status({ type: 'Big', status: 'False' }), b: status({ type: 'Big', status: 'True' }) },
    ['not-applied:widget:default/web:status.conditions.Big.status:false']
  ],
  [
    'a random value is ignored',
    { a: data('1'), b: script => data(script.randomSuffix())(script), update: data('other'), undo: data('1') },
    []
  ],
  [
    'a restart timestamp is ignored',
    { a: annotated(null), b: annotated(null), update: script => annotated(script.time())(script) },
    []
  ],
  [
    'a revision number is ignored',
    { a: annotated('1'), b: annotated('1'), update: annotated('2'), undo: annotated('3') },
    []
  ],
  ['a condition that only an update sets is ignored', { update: status({ type: 'Updated', status: 'True' }) }, []],
  [
    'an outdated annotation with a value from the spec is reported',
    { a: annotated('small'), b: annotated('large') },
    ['not-applied:configmap:default/web:metadata.annotations.mark']
  ],
  [
    'an outdated annotation that differs between the fresh starts is reported',
    { a: annotated('x1'), b: annotated('x2') },
    ['not-applied:configmap:default/web:metadata.annotations.mark']
  ],
  [
    'an immutable field that is ignored without a word is reported',
    { a: claims('1'), b: claims('2') },
    ['not-applied:statefulset:default/web:spec.volumeClaimTemplates.size:lower']
  ],
  [
    'a claim template is only a note if the claims are updated',
    { a: both(claims('1'), claim('1')), b: both(claims('2'), claim('2')), update: claim('2'), undo: claim('1') },
    ['note not-applied:statefulset:default/web:spec.volumeClaimTemplates.size:lower']
  ],
  ['a false that a typed client drops is ignored', { update: put('Widget web', { spec: { fan: false } }) }, []],
  [
    'a variable that only an update sets is ignored',
    { a: variables(), b: variables(), update: variables('RESTARTED') },
    []
  ],
  [
    'a variable that an update duplicates is reported',
    { a: variables('A'), b: variables('A'), update: variables('A', 'A') },
    ['left-behind:deployment:default/web:spec.env.A.2.name']
  ],
  [
    'an outdated number in an annotation is reported',
    { a: annotated('80'), b: annotated('90') },
    ['not-applied:configmap:default/web:metadata.annotations.mark:lower']
  ],
  [
    'an outdated file with a timestamp in it is reported',
    { a: script => data(`1 ${script.time()}`)(script), b: script => data(`2 ${script.time()}`)(script) },
    ['not-applied:configmap:default/web:data.key']
  ],
  [
    'an immutable field is only a note if the operator warns about it',
    { a: claims('1'), b: claims('2'), update: script => script.record({ warnings: ['CannotResize'] }) },
    ['note not-applied:statefulset:default/web:spec.volumeClaimTemplates.size:lower']
  ],
  [
    'a retained claim is only a note',
    { b: put('PersistentVolumeClaim web'), update: put('PersistentVolumeClaim web') },
    ['note left-behind:persistentvolumeclaim:default/web']
  ],
  [
    'an object that only the update creates is only a note',
    { update: data('backup') },
    ['note left-behind:configmap:default/web']
  ],
  [
    'an update that the status rejects is only a note',
    { a: data('1'), b: data('2'), update: status(rejection) },
    ['note not-applied:configmap:default/web:data.key:lower']
  ],
  [
    'a healthy condition does not excuse an ignored update',
    { a: data('1'), b: data('2'), update: status({ type: 'Degraded', status: 'False' }) },
    ['not-applied:configmap:default/web:data.key:lower']
  ],
  [
    'a spec that the operator rewrites is only a note',
    { a: data('1'), b: data('2'), update: put('Widget web', { spec: { size: 'small' } }) },
    ['note not-applied:widget:default/web:spec.size', 'note not-applied:configmap:default/web:data.key:lower']
  ],
  [
    'an unapplied image change is reported',
    { a: running('a:1'), b: running('a:2') },
    ['not-applied:pod:default/web-N:spec.containers.a.image']
  ],
  [
    'an unapplied new container is only a note',
    { a: running('a:1'), b: running('a:1', 'b:1') },
    ['image', 'name'].map(field => `note not-applied:pod:default/web-N:spec.containers.b.${field}`)
  ],
  [
    'recovering from a broken spec has no symptoms',
    { a: pod('True', { image: 'good' }), b: broken, update: broken, undo: pod('True', { image: 'good' }) },
    []
  ],
  ['not applying a broken spec has no symptoms', { a: pod('True', { image: 'good' }), b: broken }, []],
  [
    'failing to recover from a broken spec is reported',
    { a: pod('True', { image: 'good' }), b: broken, update: broken },
    ['unrecovered:pod:default/web-N:spec.image']
  ],
  [
    'an error that stays in the status is reported',
    { b: status({ type: 'Failed', status: 'True' }), update: status({ type: 'Failed', status: 'True' }) },
    ['unrecovered:widget:default/web:status.conditions.Failed.status:unexpected']
  ]
]
for (const [title, scenario, expected] of scenarios) t.strictSame(summary(scenario), expected, title)

t.test('no excuse covers a bug next to it', async t => {
  const port = (port: number): Work => put('Service web', { spec: { port } })
  for (const [title, { a = noop, b = noop, update = noop, undo = noop }, expected] of scenarios) {
    if (!expected.every(id => id.startsWith('note '))) continue
    const ids = summary({ a: both(a, port(1)), b: both(b, port(2)), update: both(update, port(3)), undo })
    t.ok(
      ids.some(id => /^\S+:service:default\/web:spec.port:higher$/.test(id)),
      title
    )
  }
})

t.test('two ignored fields are two findings, unless the operator never updates their object', async t => {
  const observations = ['port', 'type'].map(field => ({
    ...{ change: { id: field, text: '' }, isOneField: true, status: 'finding' },
    verdict: verdictFor({ b: put('Service web', { spec: { [field]: 1 } }) })
  }))
  const plansOf = (...updatedKeys: string[]) =>
    mergeUpdateFindings(observations, new Set(updatedKeys)).map(item => [item.change.id, ...item.otherPlans])
  t.strictSame(plansOf('Service default/web'), [['port'], ['type']])
  t.strictSame(plansOf(), [['port', 'type']])
})

t.test('opposite symptoms of updates are separate findings, also in an object that is never updated', async t => {
  const port = (port: number | null): Work => put('Service web', { spec: { port } })
  const rows: [title: string, Scenario[], updatedKeys: string[], ids: string[]][] = [
    [
      'a field is not set, and not removed',
      [
        { a: port(null), b: port(1) },
        { a: port(1), b: port(null) }
      ],
      [],
      ['not-applied:service:default/web:spec.port', 'left-behind:service:default/web:spec.port']
    ],
    [
      'a number is not raised, and not lowered',
      [
        { a: port(1), b: port(2) },
        { a: port(2), b: port(1) }
      ],
      ['Service default/web'],
      ['not-applied:service:default/web:spec.port:lower', 'not-applied:service:default/web:spec.port:higher']
    ],
    [
      'one update leaves a variable behind, and does not add another',
      [{ a: variables('A'), b: variables('B') }],
      ['Deployment default/web'],
      ['not-applied:deployment:default/web:spec.env.B.name', 'left-behind:deployment:default/web:spec.env.A.name']
    ]
  ]
  for (const [title, scenarios, updatedKeys, ids] of rows) {
    const change = { id: 'edit', text: '' }
    const observations = scenarios.map(scenario => ({
      change,
      isOneField: true,
      status: 'finding',
      verdict: verdictFor(scenario)
    }))
    t.strictSame(
      mergeUpdateFindings(observations, new Set(updatedKeys)).map(finding => finding.ids),
      ids.map(id => [id]),
      title
    )
  }
})

t.test('three fields that stay in one object are one finding, which lists them all', async t => {
  const observations = ['affinity', 'hostNetwork', 'nodeSelector'].map(field => ({
    ...{ change: { id: field, text: '' }, isOneField: true, status: 'finding' },
    verdict: verdictFor({ a: put('Service web', { spec: { [field]: 1 } }), b: put('Service web', { spec: {} }) })
  }))
  const linesOf = items => mergeUpdateFindings(items, new Set(['Service default/web'])).map(({ lines }) => lines.length)
  t.strictSame(linesOf(observations.slice(1)), [1, 1])
  t.strictSame(linesOf(observations), [3])
  const [first] = observations
  const symptoms = first.verdict.symptoms.map(symptom => ({
    ...symptom,
    oracle: 'recovery',
    id: 'unrecovered',
    cause: 'unrecovered'
  }))
  t.strictSame(
    linesOf([{ ...first, verdict: { ...first.verdict, symptoms } }, first]),
    [1],
    'a broken value of the field has the same cause'
  )
})

t.test('a rollout that never ends in the status gives no verdict if calls fail', async t => {
  const phase = (value: string): Work => put('Widget web', { status: { phase: value } })
  const start = both(pod('True'), phase('Fine'))
  const replace: Work = both(({ operator }) => operator.remove('Pod web-0'), pod('True'))
  const fail: Work = script => script.record({ failedCalls: [{ target: 'web:80', reason: 'simulated' }] })
  const isBlocked = (...works: Work[]) =>
    verdictFor({ a: start, b: start, update: both(...works, phase('Rolling')), undo: phase('Fine') }).symptoms[0]
      .isBlocked
  t.strictSame([isBlocked(replace, fail), isBlocked(replace), isBlocked(fail)], [true, undefined, undefined])
})

t.test('a fresh start without pods has failed only if its status is also incomplete', async t => {
  const ready = status({ type: 'Ready', status: 'True' })
  t.strictSame(summary({ a: both(pod('True'), ready) }), [])
  t.strictSame(summary({ a: both(pod('True'), ready), b: ready }), ['left-behind:pod:default/web-N'])
})

t.test('one field that no object receives is one finding', async t => {
  const labelled = (labels: object): Work =>
    both(...['Service web', 'ConfigMap web', 'Secret web'].map(key => put(key, { metadata: { labels } })))
  const verdict = verdictFor({ a: labelled({ team: 'a' }), b: labelled({ team: 'b' }) })
  for (const isOneField of [true, false])
    t.strictSame(
      mergeUpdateFindings(
        [{ change: { id: 'labels', text: '' }, isOneField, status: 'finding', verdict }],
        new Set()
      ).map(({ ids }) => ids.length),
      [3]
    )
})

t.test('an update is split into one update for each changed field', async t => {
  const pairs = splitByField([{ spec: { a: 1, b: [1], c: 1 } }, { spec: { a: 1, b: [2, 3] } }])
  t.strictSame(
    pairs.map(([, { spec }]) => spec),
    [
      { a: 1, b: [2, 3], c: 1 },
      { a: 1, b: [1] }
    ]
  )
})

t.test('an object left behind by an update is not reported if the new value was guessed', async t => {
  const scenario = { a: data('1') }
  t.strictSame(summary(scenario), ['left-behind:configmap:default/web'])
  t.strictSame(summary(scenario, { isGuess: true }), [])
})

t.test('a crash is detected in both the fresh run and the updated run', async t => {
  const crash: Work = ({ facts }) =>
    facts.exits.push({ step: 'create', user: 'operator', code: 2, signal: null, output: 'panic: nil map' })
  t.strictSame(summary({ b: crash }), ['crash:nil.map'])
  t.strictSame(summary({ undo: ({ facts }) => Object.assign(facts, { log: 'panic: nil map' }) }), ['crash:nil.map'])
  const stack =
    'panic({0x1})\n\tpanic.go:8\nruntime.panicmem(...)\n\tpanic.go:2\nexample.com/web.(*Site).scale(0x0)\n\tsite.go:4'
  const log = `Observed a panic ${JSON.stringify({ panic: 'nil map', stack: `goroutine 1\n${stack}` })}`
  t.strictSame(summary({ undo: ({ facts }) => Object.assign(facts, { log }) }), ['crash:nil.map:web.*Site.scale'])
})

t.test('a crash while an update is undone does not hide that the update was ignored', async t => {
  const undo: Work = ({ facts }) =>
    facts.exits.push({ step: 'undo', user: 'operator', code: 2, signal: null, output: 'panic: nil map' })
  t.strictSame(summary({ a: data('1'), b: data('2'), undo }), ['not-applied:configmap:default/web:data.key:lower'])
  t.strictSame(summary({ a: data('1'), b: data('2'), update: data('2'), undo }), ['crash:nil.map'])
})

t.test('a field change has an effect if either a fresh start or an update shows one', async t => {
  t.equal(verdictFor({}).hasNoEffect, true)
  const ping: Work = script => script.exec('web-0', 'ping')
  t.equal(verdictFor({ a: ping, b: ping, update: ping }).hasNoEffect, true, 'a periodic command is no effect')
  t.equal(verdictFor({ update: ping, undo: ping }).hasNoEffect, true, 'nor is a command that every update runs')
  t.equal(verdictFor({ a: data('1'), b: data('2'), update: data('2'), undo: data('1') }).hasNoEffect, false)
  t.equal(verdictFor({ update: script => script.exec('web-0', 'reload') }).hasNoEffect, false)
})

t.test('symptom descriptions contain no Secret values', async t => {
  const secret = (value: string): Work => both(put('Secret web', { data: { key: btoa(value) } }), data(value))
  const { symptoms } = verdictFor({ a: secret('first-secret'), b: secret('second-secret') })
  t.equal(symptoms.length, 2)
  t.notMatch(JSON.stringify(symptoms.map(({ title, line }) => [title, line])), /(first|second)-secret/)
})

t.test(
  'an update step waits for the full timeout only if its difference from a fresh start would be a finding',
  async t => {
    const waits = (scenario: Scenario) =>
      [false, true].map(hasWaited => !canLeaveStep(verdictFor(scenario), 'update', hasWaited))
    t.strictSame(waits({}), [false, false])
    t.strictSame(waits({ update: data('backup') }), [true, false])
    t.strictSame(waits({ a: data('1'), b: data('2') }), [true, true])
  }
)

t.test('a run that matches a fresh start has no anomaly, even if the reference runs have an update bug', async t => {
  const updateScript = (work: Work): RunScript => {
    const script = created('small', data('1'))
    script.step('update')
    script.user.put('Widget web', { spec: { size: 'large' } })
    work(script)
    return script
  }
  const flawedReference = learnReference([1, 2, 3].map(() => updateScript(noop).run()))
  const verdict = evaluateUpdate(
    flawedReference,
    { update: 'update', fresh: 'create' },
    { fresh: [created('large', data('2')).run()], updated: flawedReference.runs[0] }
  )
  const correctedReference = { ...flawedReference, knownErrors: new Map([['update', referenceErrorsOf(verdict)]]) }
  const countAnomalies = (baseline, value: string): number =>
    findAnomalies(baseline, updateScript(data(value)).run()).length
  t.strictSame(
    [
      countAnomalies(flawedReference, '2'),
      countAnomalies(correctedReference, '2'),
      countAnomalies(correctedReference, '3')
    ],
    [1, 0, 1]
  )
})

const ignoredData = 'not-applied:configmap:default/web:data.key:lower'

t.test('a sample that never becomes ready excuses only a rollout that is held back', async t => {
  const image = (image: string): Work => put('Deployment web', { spec: { image } })
  const phase = (phase: string): Work => put('Widget web', { status: { phase } })
  const scenarioOf = (state: Work, update = noop) => ({
    a: both(state, image('a'), data('1')),
    b: both(state, image('b'), data('2')),
    update
  })
  const id = 'not-applied:deployment:default/web:spec.image'
  const rows: [string, Scenario, string][] = [
    ['a waiting phase', scenarioOf(phase('Initializing')), `note ${id}`],
    ['Ready=False', scenarioOf(status({ type: 'Ready', status: 'False' })), `note ${id}`],
    ['a final phase', scenarioOf(phase('Running')), id],
    ['a pod that is not ready', scenarioOf(both(phase('Pending'), pod('False'))), id],
    ['a rejected write', scenarioOf(phase('Pending'), script => script.fail('update', 'deployments', 422)), id],
    ['a wrong value', scenarioOf(phase('Pending'), image('c')), 'misapplied:deployment:default/web:spec.image']
  ]
  for (const [title, scenario, expected] of rows)
    t.strictSame(summary(scenario).sort(), [ignoredData, expected].sort(), title)
  const observation = { change: { id: 'update', text: '' }, status: 'finding', verdict: verdictFor(rows[0][1]) }
  t.strictSame(
    mergeUpdateFindings([observation], new Set()).map(item => [item.verdict, item.id, item.isBlocked]),
    [
      ['finding', ignoredData, undefined],
      ['note', id, true]
    ],
    'the note stays next to the finding, so accepting the finding gives no pass'
  )
})

t.test('a rollout may also wait if the pods never become ready in the reference', async t => {
  const excusesOf = (phase: string) => {
    const state = both(put('Widget web', { status: { phase } }), pod('False'))
    const [a, b] = ['a', 'b'].map(image => both(state, put('Deployment web', { spec: { image } }), data(image)))
    const unready = learnReference([1, 2, 3].map(() => created('small', a).run()))
    return verdictFor({ a, b }, {}, unready).symptoms.map(({ id, excuse = '' }) => [
      id.split(':')[1],
      excuse.includes('never become ready')
    ])
  }
  t.strictSame(Object.fromEntries(excusesOf('Updating')), { configmap: false, deployment: true })
  t.strictSame(Object.fromEntries(excusesOf('Running')), { configmap: false, deployment: false })
})

t.test('only an explicit rejection excuses a guessed text that cannot be taken back', async t => {
  const id = 'not-applied:configmap:default/web:data.key:higher'
  const rows: [message: string, isGuess: boolean, expected: string][] = [
    ['failed to parse the size', true, id],
    ['failed to parse the size', false, `note ${id}`],
    ['the size cannot be changed', true, `note ${id}`]
  ]
  for (const [message, isGuess, expected] of rows)
    t.strictSame(
      summary({ a: data('1'), b: data('2'), update: data('2'), undo: status({ ...rejection, message }) }, { isGuess }),
      [expected],
      message
    )
})

t.test('a confirmation compares the states even if the update never settles', async t => {
  const unsettled: Work = script => script.record({ isAtRest: false })
  const panic: Work = ({ facts }) => Object.assign(facts, { log: 'panic: nil map' })
  const rows: [title: string, mayBeUnsettled: boolean, update: Work, fresh: Work, oracle: string][] = [
    ['a first attempt', false, unsettled, noop, 'restless'],
    ['a confirmation', true, unsettled, noop, 'update'],
    ['a fresh start that never settles', true, unsettled, unsettled, 'restless'],
    ['a panic', true, both(unsettled, panic), noop, 'crash']
  ]
  for (const [title, mayBeUnsettled, update, fresh, oracle] of rows) {
    const script = created('small', data('1'))
    script.step('update')
    script.user.put('Widget web', { spec: { size: 'large' } })
    update(script)
    const runs = { fresh: [created('large', both(data('2'), fresh)).run()], updated: script.run(), mayBeUnsettled }
    t.equal(evaluateUpdate(reference, steps, runs).symptoms[0]?.oracle, oracle, title)
  }
})

t.test('a fresh start fails if the operator creates a required volume source only after its pod runs', async t => {
  const mount = (volume: object): Work => pod('True', { volumes: [{ name: 'files', ...volume }] })
  const [mounted, secret] = [mount({ secret: { secretName: 'tls' } }), put('Secret tls')]
  const rows: [title: string, Scenario, source?: string][] = [
    ['a late Secret', { b: both(mounted, secret) }, 'Secret default/tls'],
    ['a late ConfigMap', { b: both(mount({ configMap: { name: 'web' } }), data('1')) }, 'ConfigMap default/web'],
    ['a Secret that is only updated late', { b: both(secret, mounted, secret) }],
    ['an optional Secret', { b: both(mount({ secret: { secretName: 'tls', optional: true } }), secret) }],
    ['a Secret in another namespace', { b: both(mounted, put('Secret shop/tls')) }],
    ['a Secret that the user creates', { b: both(mounted, ({ user }) => user.put('Secret tls')) }],
    ['a Secret that is also late without the edit', { a: both(mounted, secret), b: both(mounted, secret) }]
  ]
  for (const [title, { a = noop, b = noop }, source] of rows) {
    const { problem } = evaluateUpdate(reference, steps, {
      fresh: [created('large', b).run()],
      oldFresh: created('small', a).run()
    })
    t.equal(problem?.replace(/.* cannot start without |, which .*/g, ''), source, title)
  }
})

t.test('only an update that was applied and undone can wait for its fresh start', async t => {
  const preview = (scenario: Scenario) =>
    previewUpdate(reference, { ...steps, isGuess: true }, verdictFor({ a: data('1'), ...scenario }).run)
  t.equal(preview({ update: data('2'), undo: data('1') }), 'applied')
  t.equal(preview({}), 'ignored')
  t.equal(preview({ update: data('2') }), 'wrong')
  t.equal(preview({ update: data('2'), undo: status({ ...rejection, message: 'failed to parse the size' }) }), 'wrong')
})

t.test('an edit gets the same checks and the same --ignore as a step', async t => {
  const reader = pod('True', {
    restartPolicy: 'Always',
    containers: [{ envFrom: [{ configMapRef: { name: 'web' } }] }]
  })
  const stale = { a: both(data('a'), reader), b: both(data('b'), reader), update: data('b'), undo: data('a') }
  t.strictSame(summary(stale), ['old-config:configmap:default/web'])
  const ignoring = learnReference(reference.runs, { ignore: ['ConfigMap * .data.key'] })
  t.strictSame(verdictFor(stale, {}, ignoring).symptoms, [])
  const denied = { verb: 'delete', apiGroup: '', resource: 'secrets', subresource: '', namespace: '', name: '' }
  const deny: Work = s => s.record({ requests: [{ ...denied, denied, code: 403, changes: [] }] })
  t.strictSame(summary({ undo: deny }), ['denied:delete:secrets'])
  const alwaysDenied = learnReference([1, 2, 3].map(() => created('small', deny).run()))
  t.strictSame(
    verdictFor({ undo: deny }, {}, alwaysDenied).symptoms,
    [],
    'a defect of the reference is not reported again'
  )
  const violate: Work = s => s.facts.broken.push({ step: 'update', guarantee: 'one leader', excerpt: '' })
  t.strictSame(summary({ update: violate }), ['broken:one.leader'])
})
