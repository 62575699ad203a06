// Merges the results of update plans into findings and notes. Two symptoms share a finding only if the runs suggest one
// cause.

import { definedFieldsOf } from '../../../../runtime/std/index.js'
import { type Finding, linesMax, shorten } from '../findings.js'
import type { StateDifference } from '../oracle.js'
import { workloadKindPattern } from '../oracles/benign-differences.js'
import { findCauses, isLeftOver, isNeverUpdated } from './update-causes.js'
import type { UpdateSymptom } from './update-versus-fresh-diff.js'
import { isBugSymptom, type UpdateVerdict } from './update-versus-fresh-verdict.js'

/** What one update showed. */
export interface UpdateObservation {
  readonly change: NonNullable<Finding['change']>
  readonly isOneField: boolean
  readonly verdict: UpdateVerdict
  /** `finding` means that the symptoms occurred twice, and `note` that they did not occur again. */
  readonly status: Finding['verdict']
  readonly manifests?: Finding['manifests']
}

interface Sighting {
  readonly observation: UpdateObservation
  readonly symptom: UpdateSymptom
}

const otherFieldsMax = 20

export const bugSymptomsOf = ({ status, verdict }: UpdateObservation): UpdateSymptom[] =>
  status === 'note' ? [] : verdict.symptoms.filter(isBugSymptom)

export function mergeUpdateFindings(
  observations: readonly UpdateObservation[],
  updatedKeys: ReadonlySet<string>
): Finding[] {
  const bugs = new Map<string, Sighting[]>()
  const causesById = new Map<string, string>() // An id keeps its first cause, so that no two findings have the same id.
  const causeOf = findCauses(observations.flatMap(bugSymptomsOf), updatedKeys)
  for (const observation of observations) {
    for (const symptom of bugSymptomsOf(observation)) {
      const cause = causesById.getOrInsertComputed(symptom.id, () => causeOf(symptom))
      bugs.getOrInsert(cause, []).push({ observation, symptom })
    }
  }
  // Objects that go wrong in exactly the same updates share a cause, such as labels that are only set at creation.
  const groups = new Map<string, Sighting[][]>()
  for (const [cause, sightings] of bugs) {
    const { observation, symptom } = sightings[0] as Sighting
    const updates = [...new Set(sightings.map(item => observations.indexOf(item.observation)))]
    const { key, path } = symptom.difference ?? {}
    const scope = observation.isOneField ? '' : (path ?? key)
    groups.getOrInsert(key === undefined ? cause : `${updates} ${scope} ${isLeftOver(symptom)}`, []).push(sightings)
  }
  return [
    ...groups.values().map(group => findingOf(group.flat(), updatedKeys)),
    ...groupNotes(observations).map(sightings =>
      noteOf(findingOf(sightings, updatedKeys), (sightings[0] as Sighting).symptom)
    )
  ]
}

/**
 * Excused differences share a note if they have the same object and reason. Next to a bug, only those that block a
 * verdict get one.
 */
function groupNotes(observations: readonly UpdateObservation[]): Sighting[][] {
  const notes = new Map<string, Sighting[]>()
  for (const observation of observations) {
    const { symptoms } = observation.verdict
    const hasBug = observation.status !== 'note' && symptoms.some(isBugSymptom)
    for (const symptom of symptoms.filter(({ isBlocked }) => isBlocked || !hasBug)) {
      const { excuse, difference, cause } = symptom.isBlocked ? symptom : (symptoms[0] as UpdateSymptom)
      const scope = `${difference?.key} ${symptom.isBlocked && isLeftOver(symptom)}`
      notes.getOrInsert(excuse === undefined ? cause : `${scope} ${excuse.replace(/:.*/s, '')}`, []).push({
        observation,
        symptom
      })
    }
  }
  return [...notes.values()]
}

function findingOf(sightings: readonly Sighting[], updatedKeys: ReadonlySet<string>): Finding {
  const { observation, symptom: lead } =
    sightings.find(item => item.observation.status === 'finding') ?? (sightings[0] as Sighting)
  const { change, verdict, status, manifests } = observation
  const distinct = (select: (sighting: Sighting) => string | readonly string[]): string[] => [
    ...new Set(sightings.flatMap(select))
  ]
  const own = sightings.filter(item => item.observation === observation)
  const lines = [...new Set(own.map(({ symptom }) => symptom.line))]
  // Each further id gets one line, so that merging hides nothing that needs a fix.
  const shown = new Set(own.slice(0, linesMax - 1).map(({ symptom }) => symptom.id))
  const otherLines = distinct(({ symptom: { id, line } }) => (!shown.has(id) && shown.add(id) ? line : []))
  const times = status === 'finding' ? 2 : 1
  return {
    id: lead.id,
    ids: distinct(({ symptom }) => symptom.id),
    ...{ verdict: status, oracle: lead.oracle, title: lead.title, step: verdict.step, run: verdict.run, change },
    lines: shorten(
      [...new Set([...lines.slice(0, linesMax - 1), ...otherLines, ...lines])],
      linesMax + Math.min(otherLines.length, otherFieldsMax)
    ),
    ...definedFieldsOf({ harm: lead.harm, manifests }),
    ...{ withFault: { times: 0, of: 0 }, withoutFault: { times, of: times } },
    otherPlans: distinct(item => item.observation.change.id).filter(id => id !== change.id),
    mayNeedApplication:
      lead.mayNeedApplication ||
      (isNeverUpdated(lead, updatedKeys) && workloadKindPattern.test(lead.difference?.key ?? ''))
  }
}

/** A blocked note keeps its ids, so that it can be accepted. */
const noteOf = (
  finding: Finding,
  { excuse: why = 'It did not happen again when the run was repeated.', isBlocked }: UpdateSymptom
): Finding => ({
  ...{ ...finding, verdict: 'note', why },
  ...(isBlocked ? { isBlocked } : { id: `note:${finding.id}`, ids: finding.ids.map(id => `note:${id}`) })
})

/** Returns the differences in which the reference itself is wrong. */
export const referenceErrorsOf = ({ symptoms, differences = [] }: UpdateVerdict): readonly StateDifference[] =>
  symptoms.some(item => isBugSymptom(item) || item.isBlocked) ? differences : []
