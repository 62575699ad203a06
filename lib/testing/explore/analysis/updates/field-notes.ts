// Collects the fields that have no effect or do not work. Only the operator's author knows whether that is intended, so
// these are notes.
//
// Two notes list them all. A field also gets a note of its own if kabuki knows what its value means.

import { formatCount } from '../../../../runtime/std/index.js'
import { type Finding, findingWithoutFault } from '../findings.js'
import { symptomId } from '../oracle.js'
import type { UpdateVerdict } from './update-versus-fresh-verdict.js'

export interface FieldPlanInfo {
  readonly id: string
  readonly text: string
  /** The field that the plan edits. */
  readonly field: string
  /** The edit is not expected to have an effect. */
  readonly isNeutral?: boolean
  /** The field is a setting of Kubernetes, so it cannot reach only the application. */
  readonly mustHaveEffect?: boolean
  /** The value is arbitrary, or is chosen so that pods cannot run. */
  readonly mayNotWork?: boolean
}

/** Each note keeps a run in memory, and takes several lines of the report. */
const ownNotesMax = 10
const noEffectReason =
  'The operator may ignore such a field. It may also need another field, or reach only the application.'
const ignoredReason =
  'This is a setting of Kubernetes, but no object changes. That is a bug, unless it needs another field.'
const notWorkingAdvice = 'That is a bug, unless the value needs something that the steps lack.'

export class FieldNotes {
  /** For each field that was tried, whether any value had an effect. */
  readonly #effects = new Map<string, boolean>()
  readonly #notWorking = new Set<string>()
  readonly #ignoredByField = new Map<string, Finding>()
  readonly #notWorkingByProblem = new Map<string, Finding>()
  #firstWithoutEffect: UpdateVerdict | undefined
  #firstNotWorking: UpdateVerdict | undefined

  get notes(): Finding[] {
    const withoutEffect = [...this.#effects].flatMap(([field, hasEffect]) => (hasEffect ? [] : field))
    const list = (
      id: string,
      what: string,
      why: string,
      fields: string[],
      verdict: UpdateVerdict | undefined
    ): Finding | [] => {
      const title = `${formatCount(fields.length, 'field')} ${what}: ${fields.sort().join(', ')}`
      return fields.length === 0 || verdict === undefined ? [] : noteOf(id, verdict, { title, why, lines: fields })
    }
    const notWorkingReason = `A pod did not become ready, or the operator failed. ${notWorkingAdvice}`
    return [
      ...this.#ignoredByField.values(),
      ...this.#notWorkingByProblem.values(),
      list('no-effect', 'changed nothing', noEffectReason, withoutEffect, this.#firstWithoutEffect),
      list(
        'not-working',
        'did not work from a fresh start',
        notWorkingReason,
        [...this.#notWorking],
        this.#firstNotWorking
      )
    ].flat()
  }

  add(plan: FieldPlanInfo, verdict: UpdateVerdict): void {
    if (verdict.skipReason !== undefined) return
    if ((verdict.isUnchecked || verdict.problem) && !plan.mayNotWork) this.#addNotWorking(plan, verdict)
    if (!verdict.hasNoEffect) {
      this.#effects.set(plan.field, true)
      this.#ignoredByField.delete(plan.field)
    } else if (!plan.isNeutral && !this.#effects.has(plan.field)) this.#addWithoutEffect(plan, verdict)
  }

  #addWithoutEffect({ id, text, field, mustHaveEffect }: FieldPlanInfo, verdict: UpdateVerdict): void {
    this.#effects.set(field, false)
    this.#firstWithoutEffect ??= verdict
    if (!mustHaveEffect || this.#ignoredByField.size >= ownNotesMax) return
    const details = { title: `The operator ignores ${field}`, why: ignoredReason, lines: [field], change: { id, text } }
    this.#ignoredByField.set(field, noteOf(symptomId('ignored', field), verdict, details))
  }

  #addNotWorking({ id, text, field, isNeutral }: FieldPlanInfo, verdict: UpdateVerdict): void {
    this.#notWorking.add(field)
    this.#firstNotWorking ??= verdict
    const { problem } = verdict
    if (
      problem === undefined ||
      isNeutral ||
      this.#notWorkingByProblem.has(problem) ||
      this.#notWorkingByProblem.size >= ownNotesMax
    )
      return
    const details = {
      title: `A fresh start fails if ${text}`,
      why: `${problem}. ${notWorkingAdvice}`,
      lines: [field],
      change: { id, text }
    }
    this.#notWorkingByProblem.set(problem, noteOf(symptomId('fails', id), verdict, details))
  }
}

const noteOf = (
  id: string,
  { run, step }: UpdateVerdict,
  details: Pick<Finding, 'title' | 'why' | 'lines' | 'change'>
): Finding => findingWithoutFault({ id: `note:${id}`, oracle: 'update', step, run, ...details }, 0)
