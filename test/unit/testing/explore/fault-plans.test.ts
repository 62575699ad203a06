import t from 'tap'
import {
  generatePlans,
  learnReference,
  outlineOf,
  type RecordedRun
} from '../../../../lib/testing/explore/analysis/index.js'
import { RunScript } from './fake-run-builder.js'

const watchInfo = { watched: ['widgets', 'secrets', 'configmaps'], listedAtAnyVersion: ['widgets'] }

/**
 * Builds the run of an operator that creates a ConfigMap and a Secret with a generated name, and optionally uses a
 * finalizer.
 */
function buildRun({ hasFinalizer = false, isSlow = false } = {}): RecordedRun {
  const script = new RunScript()
  const { user, operator, kubernetes } = script
  const createObjects = () => {
    const secret = `Secret key-${script.randomSuffix()}`
    user.put('Widget web')
    operator.put(secret, { metadata: { generateName: 'key-' } })
    operator.put('ConfigMap web', { data: { size: '0' } })
    operator.put('ConfigMap web', { data: { size: '1' } })
    return secret
  }
  script.step('start', watchInfo)
  script.step('create', watchInfo)
  const secret = createObjects()
  if (isSlow) operator.put('ConfigMap web', { data: { size: '1' } })
  script.step('grow', watchInfo)
  user.put('Widget web', { spec: { size: 2 } })
  operator.put('ConfigMap web', { data: { size: '2' } })
  script.step('delete', watchInfo)
  if (hasFinalizer) user.put('Widget web', { metadata: { deletionTimestamp: script.time() } })
  ;(hasFinalizer ? operator : user).remove('Widget web')
  for (const key of [secret, 'ConfigMap web']) kubernetes.remove(key)
  script.step('again', watchInfo)
  createObjects()
  const run = script.run()
  // Attribute the Widget writes that are not the operator's to the user who applies the steps.
  for (const entry of run.history as any[])
    if (entry.resource === 'widgets' && entry.user === undefined)
      Object.assign(
        entry,
        { user: 'kubernetes-admin' },
        run.steps[3]?.changes[0]?.revision === entry.revision && { verb: 'delete' }
      )
  return run
}

function plansFor(runs: RecordedRun[], options = {}) {
  const reference = learnReference(runs)
  if (reference === undefined) throw new Error('the runs do not agree')
  return generatePlans(outlineOf(reference, reference.runs), options)
}

const idsOf = (runs: RecordedRun[], kind: string) =>
  plansFor(runs).flatMap(plan => (plan.kind === kind ? [plan.id] : []))
const threeRuns = (options = {}) => [buildRun(options), buildRun(options), buildRun(options)]

t.test('a write gets one `kill` plan with a descriptive id if it occurs in every fault-free run', async t => {
  const ids = [
    'kill:create:create:secrets:key-_:1',
    'kill:create:create:configmaps:web:1',
    'kill:create:update:configmaps:web:1',
    'kill:grow:update:configmaps:web:1'
  ]
  t.strictSame(idsOf(threeRuns(), 'kill'), ids)
  t.strictSame(
    idsOf([buildRun({ isSlow: true }), buildRun(), buildRun()], 'kill'),
    ids,
    'a write that occurs in only one run gets no plan'
  )
  const [first] = plansFor(threeRuns())
  t.strictSame(first?.write, { verb: 'create', resource: 'secrets', namespace: 'default', name: 'key-*', nth: 1 })
})

t.test('plan ids are unique, shell-safe and deterministic', async t => {
  const ids = plansFor(threeRuns()).map(({ id }) => id)
  t.equal(new Set(ids).size, ids.length)
  t.match(ids.join(''), /^[\w:.+-]+$/)
  t.strictSame(
    plansFor(threeRuns()).map(({ id }) => id),
    ids
  )
})

t.test('the first plans each have a different fault kind', async t => {
  const kinds = plansFor(threeRuns()).map(({ kind }) => kind)
  t.strictSame(kinds.slice(0, 9), ['kill', 'old-list', 'lose', 'lose-late', 'late', 'gap', 'break', 'down', 'restart'])
})

t.test('every kind gets a plan before any kind gets a second one', async t => {
  for (const hasTimeLimit of [true, false]) {
    const kinds = plansFor(threeRuns({ hasFinalizer: true }), { hasTimeLimit }).map(({ kind }) => kind)
    t.strictSame(kinds.slice(0, new Set(kinds).size), [...new Set(kinds)])
  }
})

t.test('the faults that most often destroy data come first', async t => {
  t.equal(plansFor(threeRuns({ hasFinalizer: true }))[0].id, 'old-list:again:widgets:in:delete')
  const runs = threeRuns()
  for (const { steps } of runs)
    Object.assign(steps[2].requests[0], { verb: 'delete', apiGroup: 'apps', resource: 'statefulsets' })
  t.equal(plansFor(runs)[0].id, 'kill:grow:delete:statefulsets:web:1')
})

t.test('without a time limit, the remaining plans run in the order of their steps', async t => {
  const runs = threeRuns()
  const [limited, unlimited] = [true, false].map(hasTimeLimit => plansFor(runs, { hasTimeLimit }))
  const kindCount = new Set(limited.map(({ kind }) => kind)).size
  const byStep = runs[0].steps.flatMap(({ name }) => limited.slice(kindCount).filter(({ step }) => step === name))
  t.strictSame(unlimited, [...limited.slice(0, kindCount), ...byStep])
  t.strictNotSame(unlimited, limited)
})

t.test('only faults that can occur in a real cluster are planned', async t => {
  const skipping = (runs: RecordedRun[]) =>
    plansFor(runs).flatMap(({ id, skips, kind }) => (skips && kind !== 'overlap' ? [id] : []))
  t.strictSame(skipping(threeRuns()), ['gap:delete:and:again', 'down:delete:and:again'])
  t.strictSame(
    skipping(threeRuns({ hasFinalizer: true })),
    [],
    'a finalizer delays a deletion until the operator has seen it'
  )
  const resources = plansFor(threeRuns()).flatMap(({ kind, resource }) => (kind === 'old-list' ? [resource] : []))
  t.strictSame([...new Set(resources)], ['widgets'], 'a consistent list is never stale')
  t.strictSame(idsOf(threeRuns(), 'leader'), [], 'an operator without a lease gets no leader plan')
})

t.test(
  '`lose-late` faults are planned only for watched resources, starting with objects that have generated names',
  async t => {
    const ids = idsOf(threeRuns(), 'lose-late')
    t.strictSame([ids[0], ids.length], ['lose-late:create:create:secrets:key-_:1', 4])
    const runs = threeRuns()
    for (const step of runs.flatMap(({ steps }) => steps)) Object.assign(step, { watched: ['widgets'] })
    t.strictSame(idsOf(runs, 'lose-late'), [])
  }
)

t.test('only an update, or a patch with a resource version, can conflict', async t => {
  const withPatch = (overrides = {}) =>
    threeRuns().map(run => {
      Object.assign(run.steps[2].requests[0], { verb: 'patch', ...overrides })
      return run
    })
  const update = 'conflict:create:update:configmaps:web:1'
  t.strictSame(idsOf(withPatch(), 'conflict'), [update])
  t.strictSame(idsOf(withPatch({ versioned: true }), 'conflict'), [update, 'conflict:grow:patch:configmaps:web:1'])
})

t.test('read faults target the first reads of an object and the first read after a write', async t => {
  const runs = threeRuns().map(run => {
    const [write] = run.steps[2].requests
    const reads = [-4, -3, -2, 1, 2].map(offset => ({ ...write, verb: 'get', sequence: write.sequence + offset }))
    Object.assign(run.steps[2], { reads: [...reads, { ...reads[0], verb: 'list', resource: 'secrets', name: '' }] })
    return run
  })
  const get = 'read:grow:get:configmaps:web'
  t.strictSame(idsOf(runs, 'read'), [`${get}:1`, 'read:grow:list:secrets:all:1', `${get}:4`, `${get}:2`])
})

t.test('an `old-list` plan serves a stale list that shows a recreated object as still being deleted', async t => {
  const plan = plansFor(threeRuns({ hasFinalizer: true })).find(({ id }) => id === 'old-list:again:widgets:in:delete')
  t.hasStrict(plan, { step: 'again', asOf: { step: 'delete', moment: 'applied' } })
})

t.test("a plan includes later scenario steps if its fault can leave wrong state in the operator's memory", async t => {
  const lastSteps = Object.fromEntries(plansFor(threeRuns()).map(({ id, lastStep }) => [id, lastStep]))
  t.equal(lastSteps['kill:create:create:configmaps:web:1'], undefined)
  t.equal(lastSteps['lose:create:create:configmaps:web:1'], 'grow')
  t.equal(lastSteps['restart:create'], 'delete')
})

t.test("only a user's step is applied in the middle of another", async t => {
  t.strictSame(
    [...new Set(plansFor(threeRuns()).flatMap(({ kind, step }) => (kind === 'overlap' ? step : [])))],
    ['create']
  )
})
