// Turns the verdicts of update plans into findings and notes.

import { firstLines, formatCount } from '../../../runtime/std/index.js'
import type { Finding, ReproductionCount } from '../findings.js'
import type { StateDifference } from '../oracle.js'
import type { UpdateSymptom } from './update-versus-fresh-diff.js'
import { isBugSymptom, type UpdateVerdict } from './update-versus-fresh-verdict.js'

export type SpecChange = NonNullable<Finding['change']>

/** A group of update plans whose symptoms have the same cause. */
export interface UpdateCase {
  readonly change: SpecChange
  readonly verdict: UpdateVerdict
  readonly status: Finding['verdict']
  readonly repeats: ReproductionCount
  /** Maps the id of each other plan in the group to the id of its leading symptom. */
  readonly others: ReadonlyMap<string, string>
  readonly manifests?: Finding['manifests']
}

const linesMax = 8

export function findingOfCase({ change, verdict, status, repeats, others, manifests }: UpdateCase): Finding {
  const lead = verdict.symptoms[0] as UpdateSymptom
  const lines = [...new Set(verdict.symptoms.filter(symptom => isBugSymptom(symptom) === isBugSymptom(lead)).map(({ line }) => line))]
  const withNotePrefix = (id: string): string => (status === 'note' ? `note:${id}` : id)
  return {
    ...{ id: withNotePrefix(lead.id), ids: [...new Set([lead.id, ...others.values()])].map(withNotePrefix), verdict: status },
    ...{
      oracle: lead.oracle,
      title: lead.title,
      step: verdict.step,
      lines: lines.length <= linesMax ? lines : firstLines(lines, linesMax - 1)
    },
    ...(lead.harm !== undefined && { harm: lead.harm }),
    ...(status === 'note' && { why: lead.excuse ?? 'It did not happen again when the run was repeated.' }),
    ...(manifests !== undefined && { manifests }),
    ...{ change, withFault: { times: 0, of: 0 }, withoutFault: repeats, otherPlans: [...others.keys()], run: verdict.run }
  }
}

/** Creates a note that lists the fields for which no tried value had any effect. */
export function noEffectNote(fields: readonly string[], { run, step }: UpdateVerdict): Finding {
  const none = { times: 0, of: 0 }
  return {
    ...{ id: 'note:no-effect', ids: ['note:no-effect'], verdict: 'note', oracle: 'update', step, lines: fields },
    title: `${formatCount(fields.length, 'field')} changed nothing: ${firstLines(fields, linesMax).join(', ')}`,
    why: 'Such a field may need another field, or reach only the application.',
    ...{ withFault: none, withoutFault: none, otherPlans: [], run }
  }
}

/** Returns the differences in which the reference itself is wrong. */
export const referenceErrorsOf = ({ symptoms }: UpdateVerdict): StateDifference[] =>
  symptoms.filter(isBugSymptom).flatMap(({ difference }) => difference ?? [])
