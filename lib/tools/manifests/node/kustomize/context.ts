// What the parts of the built-in kustomize share.

import type { Manifest, ManifestObject } from '../../index.js'

/**
 * The differences from kustomize that a caller accepts with a notice. Each includes the earlier ones.
 * - `layout`: repeated objects, a folder without a kustomization, a file outside the root, and generated names without
 *   a hash.
 * - `transforms`: a field or a patch that was not applied.
 * - `missing-files`: a resource or a patch that is missing, remote or incomplete.
 */
export const tolerances = ['none', 'layout', 'transforms', 'missing-files'] as const
export type Tolerance = (typeof tolerances)[number]

export interface BuildContext {
  /** Reads a file, or a folder that has no kustomization. */
  readPlain(path: string): readonly Manifest[]
  /** Throws unless the caller has the needed tolerance. */
  report(needed: Tolerance, problem: string): void
}

/** One kustomization.yaml. */
export interface Layer extends BuildContext {
  readonly file: string
  readonly fields: ManifestObject
}

export interface Resource extends Manifest {
  /** Its names and namespaces before each transformer, the original first. An overlay may still use them. */
  readonly formerIds: readonly ManifestObject['metadata'][]
}

export const idsOf = ({ formerIds, object }: Resource): ManifestObject['metadata'][] => [...formerIds, object.metadata]

export const needsKubectl = ({ file }: Pick<Layer, 'file'>, what: string): string =>
  `${file} ${what}, which needs \`kubectl kustomize\`: put kubectl on the PATH`

/** The depth is limited because a kustomization may list itself. */
export const nestingMax = 8
