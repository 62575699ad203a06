// A plan is one fault and the point in the steps where it is injected. It identifies a request by content, never by position or time.

export type PlanKind =
  | 'kill'
  | 'refuse'
  | 'lose'
  | 'lose-late'
  | 'read'
  | 'conflict'
  | 'late'
  | 'gap'
  | 'break'
  | 'down'
  | 'old-list'
  | 'leader'
  | 'drift'
  | 'restart'
  | 'upgrade'
  | 'rest'
  | 'silent'

export interface Plan {
  /** The same in every exploration of the same steps, and safe in a shell: `kill:create:update:configmaps:web-conf:1`. */
  readonly id: string
  readonly kind: PlanKind
  /** The step in which the fault begins. */
  readonly step: string
  /** The fault, in a sentence. */
  readonly text: string
  /** Why a real cluster can do that. */
  readonly why: string
  /** The request that the fault hits. For `late`, the watch is delayed from this write on, or for the whole step if this is unset. */
  readonly write?: WriteName
  /** The comma-separated resources whose watch or list is hit, as RBAC names them: `statefulsets.apps`. Default: all. */
  readonly resource?: string
  /** For `drift`, the child that is deleted or edited after the step has settled. */
  readonly child?: Child
  /** The operator never sees the state after `step`, only the state after the following step. */
  readonly skips?: true
  /** For `break`, how the watches end. */
  readonly how?: 'end' | 'reset' | 'expire' | 'silence'
  /** For `old-list`, the list shows the resource as it was before this step, or right after the step was applied. */
  readonly asOf?: { readonly step: string; readonly moment: 'before' | 'applied' }
  /** The cache catches up during the operator's next write, instead of when the operator is idle. */
  readonly wakes?: true
  /** The step that ends the run if all goes well. Default: the step with the fault. */
  readonly lastStep?: string
}

export interface WriteName {
  readonly verb: string
  /** With its group and subresource: `widgets.example.com/status`. */
  readonly resource: string
  readonly namespace: string
  /** Random parts are replaced with `*`. */
  readonly name: string
  /** The position among the step's matching reads, or writes that change something, starting at 1. */
  readonly nth: number
}

export interface Child {
  readonly resource: string
  readonly namespace: string
  /** Random parts are replaced with `*`. */
  readonly name: string
  readonly how: 'delete' | 'edit'
  /** The field to edit, such as `['spec', 'replicas']`. */
  readonly path?: readonly string[]
}
