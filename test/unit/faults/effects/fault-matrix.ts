// Runs the matrix of every fault in the catalogue against every kind of target, in one runtime. A cell passes if the
// fault is rejected, or if each expected symptom either appears or is named by a warning. ONLY=REGEXP selects cells by
// their titles.

import type { Test } from 'tap'
import { catalogue, FaultError, type FaultKind, type Injected, readFault } from '../../../../lib/faults/index.js'
import { rows } from '../table/table.js'
import { type Expectation, inComponents, type TargetKind, targets, type Variant, variants } from './expectations.js'
import { type Outcome, outcomeOf, record } from './record-and-tabulate-outcomes.js'
import { reports, type Symptom } from './symptoms.js'
import { type Backend, Testbed } from './testbed.js'

interface MatrixCell {
  readonly name: string
  readonly target: TargetKind
  readonly variant: Variant
  readonly fault: { readonly action: string }
}

/**
 * This is shorter than a node's grace period, after which its pods would leave their Services even if the fault had not
 * affected them.
 */
const roundsMax = 25
/** How many rounds to wait for a symptom that a warning says may not appear. */
const excusedRoundsMax = 7

/** Any other error, such as a timeout or a missing pod, fails the cell. */
const unsuitableTargetReasons = [
  /is not a node|is not on a machine that can fail/,
  /is a machine, and stop takes a component|has no graceful stop/,
  /has no power of its own|no link of its own|cannot be kept down/,
  /does not run a store member|applies only to a store member|has mounted no faulty volume/,
  /^there is no .*machine "(dns|worker-1\/kube-proxy)"/
]

/** When these faults target a component, they affect its whole machine. The tests in ../table cover that. */
const affectsWholeMachine = ({ targetType }: FaultKind, target: string): boolean =>
  !/^(part|component)/.test(targetType) && !/^(future )?pod$/.test(targetType) && target.startsWith('kube')

/** hostNetwork changes only the path of a pod's traffic. */
const isLikeAnyPod = ({ targetType, name }: FaultKind, target: string): boolean =>
  target.startsWith('hostNetwork') && targetType !== 'link' && name !== 'kill'

/** A flood reaches no pod. The overload benchmark compares its effect on the API with upstream. */
export const matrixFaults = catalogue.filter(({ name, endsFaults }) => endsFaults !== true && name !== 'flood')

const allCells: readonly MatrixCell[] = (Object.keys(targets) as TargetKind[]).flatMap(target =>
  matrixFaults
    .filter(kind => !affectsWholeMachine(kind, target) && !isLikeAnyPod(kind, target))
    .flatMap(({ name: action }) =>
      (variants[action] ?? [{ on: {} }]).map(variant => ({
        name: `${action} ${variant.flags ?? ''}`.trim(),
        target,
        variant,
        fault: {
          action,
          targets: [targets[target], ...(variant.extraArgument ? [variant.extraArgument] : [])],
          ...variant.options
        }
      }))
    )
)

export async function runFaultMatrix(
  t: Test,
  runtime: string,
  start: () => Promise<Backend>,
  selected = /^/
): Promise<void> {
  let testbed: Testbed | undefined
  let isUntouched = false // A fault may have ended the victim, and the next one would be rejected for that reason.
  const prepareTestbed = async ({ target }: MatrixCell): Promise<Testbed> => {
    if (testbed === undefined) {
      testbed = new Testbed(await start())
      await testbed.deploy()
    }
    await testbed.prepare(target.startsWith('hostNetwork'))
    isUntouched = true
    return testbed
  }
  t.teardown(() => testbed?.backend.stop())
  for (const cell of allCells) {
    const title = `${runtime}: ${cell.name} on ${cell.target}`
    if (!selected.test(title) || !new RegExp(process.env.ONLY ?? '').test(title)) continue
    const outcome = await runCell(cell, prepareTestbed, isUntouched ? testbed : undefined).catch(
      (error: Error) => error
    )
    if (outcome !== 'rejected') isUntouched = false
    if (outcome instanceof Error)
      t.fail(`${title}: ${outcome.message}`, { events: await testbed?.describeWarnings().catch(String) })
    else {
      if (process.env.KABUKI_RECORD === '1') record(runtime, cell.name, cell.target, outcome)
      t.equal(outcome, outcomeOf(runtime, cell.name, cell.target), `${title}: ${outcome}`)
    }
    if (outcome instanceof Error || (cell.variant.isFinal && outcome !== 'rejected')) {
      await testbed?.backend.stop()
      testbed = undefined
    }
  }
}

export async function runCell(
  cell: MatrixCell,
  prepareTestbed: (cell: MatrixCell) => Promise<Testbed>,
  running: Testbed | undefined
): Promise<Outcome> {
  const { fault, variant, target } = cell
  try {
    readFault(fault)
  } catch (error) {
    if (error instanceof FaultError) return 'rejected'
    throw error
  }
  const expectation = variant.on[target]
  const testbed = (expectation === undefined && running) || (await prepareTestbed(cell))
  const { backend } = testbed
  testbed.clear()
  const injected: Injected | undefined = await backend.inject(fault).catch((error: Error) => {
    if (unsuitableTargetReasons.some(reason => reason.test(error.message))) return undefined
    throw error
  })
  if (injected === undefined) return 'rejected'
  if (expectation === undefined)
    throw new Error('the cell is empty: the fault was accepted, and expectations.ts does not say what it does')
  if (variant.trigger) await backend.inject(variant.trigger)
  if (expectation !== inComponents) return observe(testbed, expectation, injected.warnings ?? [])
  await backend.inject({ action: 'heal', all: true })
  if (!rows.some(row => row.fault.action === fault.action))
    throw new Error('the cell is empty: no row of ../table observes this fault')
  return injected.warnings?.some(text => /components talk over TCP/.test(text)) ? 'warning: components' : 'components'
}

async function observe(testbed: Testbed, expectation: Expectation, warnings: readonly string[]): Promise<Outcome> {
  const { unaffected = [], afterwards = [] } = expectation
  const isExcused = ({ warning }: Symptom): boolean => warnings.some(text => warning?.test(text))
  const isShown = (symptom: Symptom): boolean =>
    symptom.isPresent(testbed.observations(symptom.key), testbed.observations)
  const isObservable = ({ key }: Symptom): boolean => testbed.has(key)
  const keysOf = (symptoms: readonly Symptom[]): string[] => symptoms.map(({ key }) => key)
  const problems: string[] = []
  const addProblem = (message: string, keys: readonly string[]) =>
    keys.length > 0 && problems.push(`${message} ${testbed.describe(keys)}`)

  const symptoms = expectation.symptoms.filter(isObservable)
  if (symptoms.length === 0 && !expectation.symptoms.some(isExcused))
    problems.push('this runtime cannot show the effect, and there is no warning')
  if (symptoms.some(({ needsChange }) => needsChange)) await testbed.change(true)
  const late = await testbed.unmet(symptoms, isShown, excusedRoundsMax)
  addProblem(
    'no effect and no warning:',
    keysOf(
      await testbed.unmet(
        late.filter(symptom => !isExcused(symptom)),
        isShown,
        roundsMax - excusedRoundsMax
      )
    )
  )
  const missed =
    symptoms.length === 0
      ? expectation.symptoms.filter(isExcused)
      : late.filter(symptom => isExcused(symptom) && !isShown(symptom))
  addProblem(
    'it also hit',
    await testbed.unhealthy(
      unaffected.filter(key => testbed.has(key)),
      roundsMax
    )
  )

  testbed.clear()
  await testbed.backend.inject({ action: 'heal', all: true })
  // A value was stale only if the change arrives once the fault has ended.
  const arrivals = symptoms
    .filter(({ needsChange }) => needsChange)
    .map(({ key, subject }) => reports(key, 'failed', subject))
  addProblem(
    'after the fault:',
    keysOf(await testbed.unmet([...afterwards.filter(isObservable), ...arrivals], isShown, 4 * roundsMax))
  )
  if (problems.length > 0) throw new Error(problems.join('; '))
  return missed.length === 0 ? 'effect' : `warning: ${[...new Set(missed.map(({ subject }) => subject))].join(', ')}`
}
