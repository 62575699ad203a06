// Computes the two hashes of a report: one identifies its study, and the other reveals a change of the saved file.

import { lineNumbersByPath } from '../../kubernetes/yaml/index.js'
import { sha256 } from '../../runtime/std/index.js'
import { manifestsOf, parseDocument, withoutSecrets } from '../chaos/experiment/index.js'
import type { StudyReport } from './report/index.js'
import { shownValueOf } from './secret-values.js'
import type { Study, Variant } from './study.js'

const hashBytes = 12

const hashOf = (value: unknown): string => sha256(JSON.stringify(value)).subarray(0, hashBytes).toHex()

export const withChecksum = (report: Omit<StudyReport, 'checksum'>): StudyReport => ({
  ...report,
  checksum: hashOf(report)
})

export const isIntact = ({ checksum, ...report }: StudyReport): boolean => checksum === hashOf(report)

/** The ID depends neither on paths, line ends and seeds, nor on the values of Secrets, which it could reveal. */
export const studyIdOf = ({ variants }: Study): string => hashOf(variants.map(hashVariant))

function hashVariant({ source, assignments, without, experiment }: Variant): string {
  const { vary: _, seed: __, ...document } = parseDocument(source.file, source.text) as Record<string, unknown>
  return hashOf([
    withoutSecrets([document, manifestsOf(experiment).map(({ object }) => object)]),
    // A failure is named after its line.
    [...lineNumbersByPath(source.text)],
    assignments.map(each => [each.path, shownValueOf(source, each)]),
    without,
    experiment.controllers.map(({ definition }) => definition.module.replace(/\{"name":"[^"]*","line":/g, '')),
    Object.values(experiment.workload?.files ?? {}).map(text => text.replaceAll('\r\n', '\n'))
  ])
}
