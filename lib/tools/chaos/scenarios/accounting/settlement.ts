// Completes the account of a run from all that is known once its scenarios have ended.

import { isTransientHook, type Manifest } from '../../../manifests/index.js'
import { objectName, ordinaryCauses } from '../../diagnosis/index.js'
import { isJob, isWorkload } from '../application.js'
import { runsOf, type Scenario } from '../catalogue.js'
import { droppedObjects } from '../manifests.js'
import { idOf } from '../patches/proposals.js'
import { mergeCauses, type ScenariosOutcome } from '../report.js'
import type { Setup } from '../setup/setup.js'
import type { StartFailure } from '../startup.js'
import type { SurveyResult } from '../survey.js'
import { type Account, accountFor, describeIdleObjects } from './account.js'
import { caveatFor } from './caveats.js'
import { checkCoverage } from './coverage.js'
import { Ledger } from './ledger.js'
import { recordStartFailure } from './start-failures.js'

interface RunFacts {
  /** The manifests as the user gave them. */
  readonly manifests: readonly Manifest[]
  readonly namespace: string | undefined
  readonly setup: Setup
  /** The last survey, which ran without the workloads of `failures`. */
  readonly survey: SurveyResult
  readonly failures: readonly StartFailure[]
  readonly selected: readonly Scenario[]
  readonly acceptedIds: readonly string[]
}

export function withAccount(outcome: ScenariosOutcome, facts: RunFacts): ScenariosOutcome {
  const { setup, survey, acceptedIds } = facts
  const { account, warnings } = settle(outcome, facts)
  const additions = new Map(outcome.additions)
  const assumptions = [...setup.assumptions, ...(survey.assumptions ?? [])]
  for (const cause of mergeCauses(outcome.scenarios, outcome.startupCauses)) {
    const caveat = cause.isAvoidable ? caveatFor(cause, setup) : undefined
    if (caveat === undefined) continue
    const id = idOf(cause)
    additions.set(id, { ...additions.get(id), title: `${cause.text} ${caveat}`, cause: id })
    // The short report leaves out the title of an ordinary finding.
    if (cause.id in ordinaryCauses) assumptions.push(`${id}: ${caveat}`)
  }
  const isExplained =
    outcome.errors.length + outcome.startupCauses.length > 0 ||
    account.findings.some(({ id }) => !acceptedIds.includes(id))
  const errors = outcome.scenarios.length > 0 || isExplained ? outcome.errors : [describeEmptyRun(facts)]
  return {
    ...outcome,
    account,
    additions,
    assumptions,
    errors,
    warnings: [...warnings, ...outcome.warnings, ...survey.warnings]
  }
}

const describeEmptyRun = ({ failures }: RunFacts): string =>
  failures.length > 0
    ? 'the application does not start, even without faults, so no scenario ran'
    : 'the manifests run no pods: include a Deployment, StatefulSet or DaemonSet that is not scaled to zero'

function settle(
  outcome: ScenariosOutcome,
  facts: RunFacts
): { readonly account: Account; readonly warnings: string[] } {
  const { setup, survey, failures, selected } = facts
  const { application } = survey
  const ledger = new Ledger()
  const { hooks, owned } = droppedObjects(facts.manifests, facts.namespace)
  const installed = new Set(setup.manifests.map(({ object }) => objectName(object)))
  for (const failure of failures) recordStartFailure(ledger, failure, setup.settings)
  for (const name of hooks.map(objectName)) if (!installed.has(name)) ledger.leftOut(name)
  for (const { object } of setup.manifests.filter(isTransientHook))
    if (isWorkload(object) && !isJob(object))
      ledger.leftOut(objectName(object), `${objectName(object)} is a Helm hook, so it was not awaited.`)
  const applied = selected.filter(scenario => outcome.scenarios.some(({ name }) => name === scenario.name))
  const runs = application === undefined ? [] : applied.flatMap(scenario => runsOf(scenario, application, setup))
  if (application !== undefined) checkCoverage(application, runs, ledger)
  const entries = [...(survey.entries ?? []), ...ledger.entries]
  // The assumptions name what only works in the user's cluster, and an owned object runs again through its owner.
  const absent = [...setup.written, ...owned].map(objectName).filter(name => !installed.has(name))
  const absences = absent.map(object => ({ object, status: 'left-out' as const }))
  const account = accountFor([...setup.written, ...hooks, ...owned], [...entries, ...absences])
  const warnings = describeIdleObjects(entries)
  if (application !== undefined && outcome.errors.length === 0) return { account, warnings }
  // The run has ended early, so ids for the other objects would say nothing new.
  const untested = account.untested.filter(({ object }) => failures.some(failure => failure.object === object))
  return { account: { ...account, untested }, warnings }
}
