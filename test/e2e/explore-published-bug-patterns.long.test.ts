// Tests `explore` on small operators that imitate published bugs which are easy to miss, and on correct ones that are
// easy to blame. Each operator's file in planted/typescript/patterns describes what it does.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { type ExploreOptions, type ExploreReport, explore } from '../../lib/testing/explore/runner/index.js'
import { readYamlFile } from '../../lib/tools/manifests/node/index.js'
import { commandOf, crds, type PlantedOperator } from '../mutation/operators/operators.js'
import { skipUnlessLong } from '../support/long.js'
import { testdir } from '../support/testdir.js'

const longTest = { skip: skipUnlessLong, timeout: 600_000 }
t.setTimeout(0)

const [crd] = readYamlFile(crds)
const quantities = { type: 'object', additionalProperties: { type: 'string' } }
Object.assign(crd.spec.versions[0].schema.openAPIV3Schema.properties.spec.properties, {
  locale: { type: 'string' },
  tlsSecret: { type: 'string' },
  monitoring: { type: 'object', properties: { enabled: { type: 'boolean' } } },
  resources: { type: 'object', properties: { limits: quantities, requests: quantities } }
})

const database = { apiVersion: 'example.com/v1', kind: 'Database', metadata: { name: 'orders' } }
const stepsWith = (...specs: object[]) =>
  specs.map((spec, at) => ({ name: at === 0 ? 'create' : `change-${at}`, apply: { ...database, spec } }))
const fieldPlans = (...edits: string[]) => ({ fields: true, plans: edits.map(edit => `field:orders:spec.${edit}`) })

function exploreOperator(
  name: string,
  { isMended = false, ...options }: Partial<ExploreOptions> & { isMended?: boolean }
) {
  const command = commandOf({ name, language: 'typescript' } as PlantedOperator, { isMended })
  return explore({ command, crds: [crd], steps: stepsWith({}), clock: true, patienceMs: 4_000, jobs: 2, ...options })
}

const idsOf = (findings: ExploreReport['findings']): string[] => findings.map(({ id }) => id).sort()

function assertAllPlansPass(t: Test, { result, plans, text }: ExploreReport): void {
  t.strictSame(
    [result, ...new Set(plans.map(({ outcome }) => outcome))],
    ['passed', 'passed'],
    'every plan runs and passes',
    { text }
  )
}

t.test(
  'a stuck finalizer, a denied request and an ignored update next to a dropped false are three findings',
  longTest,
  async t => {
    const rules = [{ apiGroups: ['', 'example.com'], resources: ['configmaps', 'databases'], verbs: ['*'] }]
    const { findings, excused, text } = await exploreOperator('fails-without-faults', {
      steps: stepsWith(...['a', 'b'].map(config => ({ config, monitoring: { enabled: false } }))),
      rbac: [
        { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', metadata: { name: 'operator' }, rules }
      ],
      plans: ['none']
    })
    const expected = [
      'denied:list:secrets',
      'not-applied:configmap:default/orders:data.config',
      'stuck:database:default/orders'
    ]
    t.strictSame(idsOf(findings), expected, 'each bug is found', { text })
    t.match(excused?.join(), '.spec.monitoring.enabled')
  }
)

/** The patience outlasts the operator's timer, so a run that waits for the claims never settles. */
const mishandled = {
  ...fieldPlans('backup:empty', 'tlsSecret:set', 'locale:set', 'storage:set', 'resources:set', 'tls:set'),
  patienceMs: 30_000
}

t.test('each mishandled field is reported under its own heading', longTest, async t => {
  const { findings, notes, text } = await exploreOperator('mishandles-fields', mishandled)
  const crash = 'crash:typeerror.cannot.read.properties.of.undefined.reading'
  t.strictSame(
    [...findings, ...notes].flatMap(({ id, change }) => (change ? `${change.id.split(':')[2]} ${id}` : [])).sort(),
    [
      `spec.backup ${crash}:scheduleOf`,
      'spec.locale not-applied:configmap:default/orders:data.locale',
      'spec.resources note:ignored:spec.resources',
      'spec.storage not-applied:statefulset:default/orders:spec.volumeClaimTemplates.spec.resources.requests.storage:lower',
      'spec.tls note:fails:field:orders:spec.tls:set',
      `spec.tlsSecret ${crash}:certificateOf`
    ],
    'each bug is found by the plan for its field',
    { text }
  )
  t.equal(findings.length, 4)
  t.match(
    notes.find(({ id }) => id === 'note:fails:field:orders:spec.tls:set')?.why,
    'cannot start without Secret default/orders'
  )
})

t.test('the operator passes once it handles those fields', longTest, async t => {
  const { ok, notes, text } = await exploreOperator('mishandles-fields', { ...mishandled, isMended: true })
  t.ok(ok, 'it passes', { text })
  t.strictSame(
    notes.map(({ why }) => why),
    ['The status explains it: the storage cannot be changed']
  )
})

t.test(
  'a leader lock in a ConfigMap is no write loop, and does not hold up a restarted operator',
  longTest,
  async t => {
    const plans = ['kill:*', 'restart:create', 'down:create', 'rest:create']
    const report = await exploreOperator('locks-with-configmap', { plans, restMs: 60_000 })
    assertAllPlansPass(t, report)
    t.notMatch(report.plans.map(({ id }) => id).join(), ':lock:')
  }
)

t.test('a crash during volume expansion is found only with `resize`', longTest, async t => {
  const name = 'crash-skips-volume-expansion'
  const options = { resize: true, plans: ['kill:expand-volumes:delete:*'] }
  const [{ findings, text }, fixed, withoutResize] = await Promise.all(
    [options, { ...options, isMended: true }, { plans: ['kill:*'] }].map(item => exploreOperator(name, item))
  )
  t.match(idsOf(findings).join(' '), /^differs:persistentvolumeclaim:\S+storage:lower$/, 'the claim stays small', {
    text
  })
  assertAllPlansPass(t, fixed)
  assertAllPlansPass(t, withoutResize)
})

/** `line` is what the operator records only in a run with a plan. */
const sharedRuns: [kind: string, options: Partial<ExploreOptions>, line: string][] = [
  ['fault', { steps: stepsWith(...[...'abcd'].map(config => ({ config }))), plans: ['refuse:c*'] }, 'error 500'],
  ['field', fieldPlans('config:set', 'tls:set', 'replicas:set', 'image:set'), 'generation 2']
]
for (const [kind, options, line] of sharedRuns)
  t.test(`${kind} plans share the runs of a correct operator`, longTest, async t => {
    const folder = testdir(t)
    const report = await exploreOperator('records-its-starts', { ...options, env: { STARTS: folder }, jobs: 1 })
    assertAllPlansPass(t, report)
    const starts = readdirSync(folder).filter(name => readFileSync(join(folder, name), 'utf8').includes(line)).length
    t.ok(starts > 0 && starts < report.plans.length, `${report.plans.length} plans need ${starts} starts`)
  })

t.test('a stale list follows a kill in the same step, so the step is not applied again', longTest, async t => {
  async function countApplications(...plans: string[]): Promise<number> {
    let count = 0
    const run = ({ client }) => client.apply({ ...database, spec: {} }).then(() => count++)
    const options = {
      steps: [{ name: 'create', run }],
      plans: ['kill:create:*', 'lose:create:*', ...plans],
      env: { STARTS: testdir(t) },
      jobs: 1
    }
    const report = await exploreOperator('records-its-starts', options)
    assertAllPlansPass(t, report)
    t.equal(report.plans.length, 2 + plans.length)
    return count
  }
  t.equal(await countApplications('old-list:create:configmaps:*'), await countApplications())
})
