// A row of the matrix is a workload at some moment of its life, in a namespace that has the row's name. Its times are
// seconds from the fault's start.

import type { ObjectBuilder } from './objects.js'

export type Step = { readonly atS: number | 'before' } & (
  | { readonly create: string; readonly body: object }
  | { readonly patch: string; readonly body: object }
  | { readonly delete: string; readonly body?: object }
  /** Evicts the first pod that is not being deleted. */
  | { readonly evict: true }
)

export interface Row {
  readonly name: string
  /** The simulator cannot run this row, because its init containers exit at once, and no container writes files. */
  readonly needsPrograms?: true
  /** An object, as `RESOURCE/NAME`, that is read when the containers are counted. */
  readonly reads?: string
  /** The pods of the steps `before` are ready when the timed steps begin. */
  steps(build: ObjectBuilder): Step[]
}

/** The row that observes the Nodes. It has no objects of its own. */
export const nodeRow = 'nodes'
export const firstStepS = -48

export const create = (atS: Step['atS'], resource: string, body: object): Step => ({ atS, create: resource, body })
export const patch = (atS: Step['atS'], resource: string, body: object): Step => ({ atS, patch: resource, body })
export const remove = (atS: number, resource: string, body?: object): Step => ({ atS, delete: resource, body })
