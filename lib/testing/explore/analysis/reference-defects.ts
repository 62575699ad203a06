// Finds the bugs of the runs without faults, which a comparison with the reference cannot show.

import { describeFailedCalls } from './failed-calls.js'
import { normalizeRun, type Reference } from './fault-free-reference.js'
import { type Finding, findingWithoutFault, shorten } from './findings.js'
import { symptomId } from './oracle.js'
import type { RecordedRun } from './recorded-run.js'
import { findDefects, findStuckFinalizers } from './step-defects.js'

/**
 * `patientRuns` are runs without faults that waited for the full `--patience` after their last step. A defect that may
 * heal stays unconfirmed until there is one for its step.
 */
export function findReferenceDefects(reference: Reference, patientRuns: readonly RecordedRun[]): Finding[] {
  const findings = new Map<string, Finding>()
  const steps = reference.runs[0]?.steps ?? []
  for (const { name } of steps) {
    // A finalizer may wait for an object that a later step deletes.
    const isLastDeletion = name === steps.findLast(({ role }) => role === 'delete')?.name
    const checks = isLastDeletion ? [findDefects, findStuckFinalizers] : [findDefects]
    const runs = [...patientRuns.filter(run => run.steps.at(-1)?.name === name), ...reference.runs]
    const [first = [], ...others] = runs.map(run =>
      run.steps
        .filter(step => step.name === name)
        .flatMap(step => checks.flatMap(check => check(normalizeRun(reference, run), step)))
    )
    for (const { line, excuse, harm: _, ...defect } of first) {
      const id = excuse === undefined ? defect.id : `note:${defect.id}`
      if (
        findings.has(id) ||
        !others.every(defects => defects.some(other => other.id === defect.id && other.excuse === excuse))
      )
        continue
      const finding = findingWithoutFault(
        { ...defect, id, lines: [line], step: name, run: runs[0] as RecordedRun },
        runs.length
      )
      const verdict = defect.mayHeal && runs.length === reference.runs.length ? 'unconfirmed' : 'finding'
      findings.set(id, excuse === undefined ? { ...finding, verdict } : { ...finding, why: excuse })
    }
  }
  return [...findings.values(), ...findVariation(reference)]
}

/**
 * Masking lets the exploration go on, but an object that never stays or a result that depends on chance is still a bug.
 */
function findVariation({ rules, races, runs }: Reference): Finding[] {
  const run = runs[0] as RecordedRun
  const step = run.steps.findLast(({ role }) => role === 'user')?.name ?? ''
  const [why] = describeFailedCalls(run.steps.filter(({ name }) => name === step))
  const describe = (category: string, subjects: readonly string[], problem: string): Finding | [] => {
    const ids = subjects.map(subject => symptomId(category, subject))
    if (ids[0] === undefined) return []
    const title = `${subjects[0]} ${problem}`
    const note = findingWithoutFault(
      { id: ids[0], ids, oracle: 'state', title, lines: shorten(subjects), step, run },
      runs.length
    )
    return why === undefined ? { ...note, verdict: 'finding' } : { ...note, why }
  }
  const recreated = rules.changing.filter(text => !text.includes(' .'))
  return [
    describe('recreated', recreated, 'is created again and again'),
    describe('varies', races, 'depends on chance')
  ].flat()
}
