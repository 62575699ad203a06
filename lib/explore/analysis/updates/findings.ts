// Turns the verdicts of update plans into findings and notes.

import { counted, firstLines } from '../../../runtime/std/index.js'
import type { Finding, Repeats } from '../findings.js'
import type { Difference } from '../oracle.js'
import type { UpdateSymptom } from './compare.js'
import { isReal, type UpdateVerdict } from './verdict.js'

export type Change = NonNullable<Finding['change']>

/** A group of update plans whose symptoms have the same cause. */
export interface UpdateCase {
  readonly change: Change
  readonly verdict: UpdateVerdict
  readonly status: Finding['verdict']
  readonly repeats: Repeats
  /** Maps the id of each other plan in the group to the id of its leading symptom. */
  readonly others: ReadonlyMap<string, string>
  readonly manifests?: Finding['manifests']
}

const linesMax = 8

export function findingOfCase({ change, verdict, status, repeats, others, manifests }: UpdateCase): Finding {
  const lead = verdict.symptoms[0] as UpdateSymptom
  const lines = [...new Set(verdict.symptoms.filter(one => isReal(one) === isReal(lead)).map(({ line }) => line))]
  const named = (id: string): string => (status === 'note' ? `note:${id}` : id)
  return {
    ...{ id: named(lead.id), ids: [...new Set([lead.id, ...others.values()])].map(named), verdict: status },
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
    title: `${counted(fields.length, 'field')} changed nothing: ${firstLines(fields, linesMax).join(', ')}`,
    why: 'Such a field may need another field, or reach only the application.',
    ...{ withFault: none, withoutFault: none, otherPlans: [], run }
  }
}

/** Returns the differences in which the reference itself is wrong. */
export const wrongDifferences = ({ symptoms }: UpdateVerdict): Difference[] =>
  symptoms.filter(isReal).flatMap(({ difference }) => difference ?? [])
