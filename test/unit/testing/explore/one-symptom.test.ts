// Tests that a finding has one symptom, and that an accepted id covers no other.

import t from 'tap'
import { integerBelow, pick, seededRandom } from '../../../../lib/runtime/std/index.js'
import {
  buildExploreReport,
  findAnomalies,
  learnReference,
  mergeIntoFindings
} from '../../../../lib/testing/explore/analysis/index.js'
import { parseAcceptFile } from '../../../../lib/tools/findings/index.js'
import { RunScript } from './fake-run-builder.js'

/** Each entry replaces a field of the ConfigMap, or names a Secret, a command or a status that goes wrong. */
type Flaws = Record<string, string | null>

function buildRun({ secret, command, phase = 'Ready', ...data }: Flaws = {}, planId?: string) {
  const script = new RunScript()
  script.step('create')
  script.user.put('Widget web')
  script.step('change')
  if (planId !== undefined) script.fire()
  script.operator.put('ConfigMap web', { data: { stamp: 'blue', size: '2', on: 'true', ...data } })
  for (const name of secret === undefined ? ['key'] : secret === null ? [] : ['key', secret])
    script.operator.put(`Secret ${name}`)
  if (command !== null) script.exec('web-0', 'reload')
  script.operator.put('Widget web', { status: { phase } })
  script.facts.isPatient = true
  return script.run(planId === undefined ? undefined : { id: planId, kind: 'kill', step: 'change' })
}

const reference = learnReference([buildRun(), buildRun(), buildRun()])
const trialOf = (flaws: Flaws, index: number) => ({
  first: buildRun(flaws, `p${index}`),
  replays: [buildRun(flaws, `p${index}`)],
  controls: []
})

function reportOf(plans: readonly Flaws[], acceptText = '') {
  const findings = mergeIntoFindings(reference, plans.map(trialOf))
  const results = plans.map((_, index) => ({ plan: { id: `p${index}` }, outcome: 'alarm', ms: 1 }))
  return buildExploreReport(
    { ended: 'done', reference, plans: results, findings, notices: [], ms: 1 },
    { accepted: parseAcceptFile('accepted.txt', acceptText), selection: 'all', artifactsOf: () => ({}) }
  )
}

const idsOf = (findings): string[] => findings.map(({ id }) => id.replace('differs:configmap:default/web:data.', ''))

t.test('each symptom has its own finding, and accepting it accepts no other', async t => {
  const rows: [title: string, plans: Flaws[], ids: string[]][] = [
    ['a missing and a wrong value', [{ stamp: null }, { stamp: 'red' }], ['stamp:absent', 'stamp:wrong']],
    ['a number that is too high and too low', [{ size: '10' }, { size: '1' }], ['size:higher', 'size:lower']],
    ['a quantity in another unit', [{ size: '1Gi' }, { size: '1' }], ['size:wrong', 'size:lower']],
    ['a missing switch and one that is off', [{ on: null }, { on: 'false' }], ['on:absent', 'on:false']],
    [
      'a bug beside a harmless field',
      [{ extra: 'x' }, { extra: 'x', stamp: null }],
      ['extra:unexpected', 'stamp:absent']
    ],
    [
      'a bug beside a harmless object',
      [{ secret: 'old' }, { secret: 'old', stamp: null }],
      ['extra:secret:default/old', 'stamp:absent']
    ]
  ]
  for (const [title, plans, ids] of rows) {
    const { findings } = reportOf(plans)
    t.strictSame(idsOf(findings), ids, title)
    for (const { id } of findings) t.strictSame(idsOf(reportOf(plans, id).accepted), idsOf([{ id }]), `${title}: ${id}`)
  }
})

t.test('a finding shows the consequences that only another plan had', async t => {
  const [finding] = reportOf([{ stamp: null }, { stamp: null, command: null }]).findings
  t.strictSame(finding.differences.slice(1), ['A command is not run: exec default/web-0: reload (in p1)'])
})

t.test(
  'for random anomalies, no symptom is dropped, no finding mixes symptoms, and ids do not depend on the order',
  async t => {
    const choices = {
      stamp: [null, 'red'],
      size: ['1', '3'],
      extra: ['x'],
      secret: [null, 'old'],
      command: [null],
      phase: ['Bad']
    }
    for (let seed = 1; seed <= 150; seed++) {
      const random = seededRandom(seed)
      const flawOf = () => {
        const [name, values] = pick(random, Object.entries(choices))
        return [name, pick(random, values)]
      }
      const some = <T>(max: number, create: () => T): T[] =>
        Array.from({ length: 1 + integerBelow(random, max) }, create)
      const trials = some(6, () => Object.fromEntries(some(3, flawOf))).map(trialOf)
      const anomalies = new Map(trials.map(({ first }) => [first.plan.id, findAnomalies(reference, first)[0]]))
      const findings = mergeIntoFindings(reference, trials)
      const plansOf = ({ plan, otherPlans }): string[] => [plan.id, ...otherPlans]
      const findingsOf = (planId: string) => findings.filter(finding => plansOf(finding).includes(planId))
      const partIds = mergeIntoFindings(reference, trials.slice(1)).map(({ id }) => id)
      const ids = findings.map(({ id }) => id)
      const properties = {
        isConfirmed: findings.every(({ verdict }) => verdict === 'finding'),
        showsEverySymptom: [...anomalies].every(([planId, { symptoms }]) =>
          symptoms.every(({ line }) =>
            findingsOf(planId).some(({ lines }) => lines.some(shown => shown.startsWith(line)))
          )
        ),
        hasOneSymptom: findings.every(finding =>
          plansOf(finding).every(id => anomalies.get(id).symptoms.some(own => own.id === finding.id))
        ),
        hasDistinctIds: new Set(ids).size === ids.length,
        ignoresOrder:
          `${mergeIntoFindings(reference, trials.toReversed())
            .map(({ id }) => id)
            .sort()}` === `${ids.toSorted()}`,
        fewerPlansGiveNoNewId: partIds.every(id => ids.includes(id))
      }
      t.strictSame(
        Object.keys(properties).filter(name => !properties[name]),
        [],
        `seed ${seed}`
      )
    }
  }
)
