// A plan is one fault and the point in the steps where it is injected. It identifies a request by its content and its
// position among the matching requests, never by time.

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
  | 'overlap'
  | 'old-list'
  | 'leader'
  | 'drift'
  | 'restart'
  | 'upgrade'
  | 'rest'
  | 'silent'

export interface Plan {
  /**
   * An id such as `kill:create:update:configmaps:web-conf:1`. It is the same in every exploration of the same steps,
   * and needs no shell quoting.
   */
  readonly id: string
  readonly kind: PlanKind
  /** The step in which the fault begins. */
  readonly step: string
  /** A sentence that describes the fault. */
  readonly text: string
  /** Explains how this fault can happen in a real cluster. */
  readonly why: string
  /**
   * The request that the fault targets. For `late`, the watch is delayed from this write on, or for the whole step if
   * this is unset.
   */
  readonly write?: RequestSelector
  /**
   * The comma-separated resources whose watch or list is affected, such as `statefulsets.apps`. The default is all
   * resources.
   */
  readonly resource?: string
  /** For `drift`, the child that is deleted or edited after the step has settled. */
  readonly child?: DriftTarget
  /**
   * If set, the following step is applied before the operator has seen or finished `step`, whose state is not checked.
   */
  readonly skips?: true
  /** For `break`, how the watches end. */
  readonly how?: 'end' | 'reset' | 'expire' | 'silence'
  /** For `old-list`, the list shows the resource as it was before this step, or right after the step was applied. */
  readonly asOf?: { readonly step: string; readonly moment: 'before' | 'applied' }
  /** If set, the operator's stale cache catches up during its next write, instead of when it is idle. */
  readonly wakes?: true
  /** The step after which the run ends if no anomaly occurs. The default is the step with the fault. */
  readonly lastStep?: string
}

export interface RequestSelector {
  readonly verb: string
  /** The resource with its group and subresource, for example `widgets.example.com/status`. */
  readonly resource: string
  readonly namespace: string
  /** The object's name, with random parts replaced by `*`. */
  readonly name: string
  /**
   * The request's position among the step's matching requests, starting at 1. Writes count only if they change
   * something.
   */
  readonly nth: number
}

export interface DriftTarget {
  readonly resource: string
  readonly namespace: string
  /** The child's name, with random parts replaced by `*`. */
  readonly name: string
  readonly how: 'delete' | 'edit'
  /** The field to edit, such as `['spec', 'replicas']`. */
  readonly path?: readonly string[]
}
