// Derives the possible sequences of auth states from the responses that clients received.
//
// Every response about users and roles carries an auth revision and whether auth was enabled, which together give its
// position in the order. Each change increases the revision by one, except enabling auth. So only a revision that no
// response accounts for needs a search among the changes whose response was lost. All candidates are followed, and
// later responses usually rule out most of them.

import { firstLines, getOwn } from '../../../runtime/std/index.js'
import type { AuthChangeOperation, AuthHistory, AuthOperation, AuthQueryOperation } from './history.js'
import { isAuthOperationIndeterminate } from './history.js'
import { type AuthState, applyAuthChange, initialAuthState, serializeAuthState } from './model.js'

/** A position in the order of auth states. It is twice the auth revision, plus one if auth is enabled. */
export type AuthPosition = number

export interface AuthStateNode {
  readonly state: AuthState
  /** The indexes of the indeterminate changes that were applied to reach this state. */
  readonly appliedIndeterminate: readonly number[]
  readonly predecessors: AuthStateNode[]
  isPossible: boolean
}

export type AcknowledgedAuthOperation = (AuthChangeOperation | AuthQueryOperation) & {
  readonly outcome: { readonly ok: true }
}

export interface AuthContradiction {
  readonly guarantee: 'authRevision' | 'authTrue'
  readonly operation: AuthOperation | undefined
  readonly message: string
}

export const authNodesMax = 20_000
/**
 * If a position has more nodes than this, nodes with equal states are merged and forget which changes led to them.
 * Those changes may then be applied again, which can only make the check more lenient.
 */
const layerNodesMax = 64
const trailingNodesMax = 2_000 // The limit on nodes after the last response.
const firstPosition: AuthPosition = 2

export const isAcknowledgedAdminOperation = (operation: AuthOperation): operation is AcknowledgedAuthOperation =>
  (operation.kind === 'change' || operation.kind === 'query') && operation.outcome?.ok === true

export const authPositionOf = ({ outcome }: AcknowledgedAuthOperation): AuthPosition =>
  outcome.value.authRevision * 2 + (outcome.value.isEnabled ? 1 : 0)

/**
 * Whether an acknowledged change of this type always creates the revision in its response. The other types can succeed
 * as no-ops.
 */
export const isAlwaysEffective = ({ change: { type } }: AuthChangeOperation): boolean =>
  type !== 'grantRole' && type !== 'enable' && type !== 'disable'

export class AuthStateGraph {
  /** The possible states at each position, in ascending order of position. */
  readonly layers = new Map<AuthPosition, AuthStateNode[]>()
  readonly acknowledged: readonly AcknowledgedAuthOperation[]
  readonly lastPosition: AuthPosition
  contradiction: AuthContradiction | undefined
  unknown: string | undefined
  /** Whether there were too many possible states after the last response to enumerate them all. */
  isTruncated = false
  readonly #partial: boolean
  readonly #indeterminate: readonly AuthChangeOperation[]
  readonly #responsesByPosition = new Map<AuthPosition, AcknowledgedAuthOperation[]>()
  /** For each indeterminate change, the index of the previous identical one, or -1. */
  readonly #previousIdentical: readonly number[]
  /** For each position, the earliest time at which a client knew that it had been reached. */
  readonly #reachedByUs = new Map<AuthPosition, number>()
  #nodeCount = 0

  constructor({ operations, partial = false }: AuthHistory) {
    this.#partial = partial
    this.acknowledged = operations.filter(isAcknowledgedAdminOperation)
    this.#indeterminate = operations
      .filter(
        (operation): operation is AuthChangeOperation =>
          operation.kind === 'change' && isAuthOperationIndeterminate(operation)
      )
      .sort((a, b) => a.invokedUs - b.invokedUs)
    const texts = this.#indeterminate.map(({ change }) => JSON.stringify(change))
    this.#previousIdentical = texts.map((text, index) => texts.slice(0, index).lastIndexOf(text))
    for (const operation of this.acknowledged)
      this.#responsesByPosition.getOrInsert(authPositionOf(operation), []).push(operation)
    this.lastPosition = this.acknowledged.reduce(
      (max, operation) => Math.max(max, authPositionOf(operation)),
      firstPosition
    )
    let reachedByUs = Number.POSITIVE_INFINITY
    for (let position = this.lastPosition; position >= firstPosition; position--) {
      for (const { returnedUs } of this.#responsesByPosition.get(position) ?? [])
        reachedByUs = Math.min(reachedByUs, returnedUs)
      this.#reachedByUs.set(position, reachedByUs)
    }
    this.#build()
  }

  #build(): void {
    this.layers.set(
      firstPosition,
      this.#filterConsistent(firstPosition, [
        { state: initialAuthState, appliedIndeterminate: [], predecessors: [], isPossible: false }
      ])
    )
    this.#buildEnabledLayer(firstPosition)
    for (
      let revision = 2;
      revision * 2 <= this.lastPosition && this.contradiction === undefined && this.unknown === undefined;
      revision++
    )
      this.#advance(revision)
    if (this.contradiction !== undefined || this.unknown !== undefined) return
    this.#extendPastLastResponse()
    this.#markPossible()
  }

  /** Derives the states at `revision` from the states at the previous revision. */
  #advance(revision: number): void {
    const off = revision * 2
    const [on, offBefore, onBefore] = [off + 1, off - 2, off - 1]
    const owners = [off, on].flatMap(position =>
      (this.#responsesByPosition.get(position) ?? []).filter(
        operation => operation.kind === 'change' && isAlwaysEffective(operation)
      )
    )
    if (owners.length > 1)
      return this.#recordContradiction('authRevision', owners[1], `auth revision ${revision} belongs to two changes`)
    const stayedOff = this.#responsesByPosition.has(onBefore) ? [] : (this.layers.get(offBefore) ?? [])
    const wereOn = this.layers.get(onBefore) ?? []
    const intoOff = [...this.#successors(stayedOff, off, owners, false), ...this.#successors(wereOn, off, owners, true)]
    this.layers.set(off, this.#filterConsistent(off, intoOff))
    if (this.contradiction === undefined)
      this.#buildEnabledLayer(
        off,
        this.#responsesByPosition.has(off) ? [] : this.#successors(wereOn, on, owners, false)
      )
    if (this.contradiction === undefined && this.#sizeOf(off) + this.#sizeOf(on) === 0)
      this.#reportGap(revision, owners[0], [...stayedOff, ...wereOn])
    if (this.#nodeCount > authNodesMax)
      this.unknown = `the changes in doubt up to auth revision ${revision} allow more than ${authNodesMax} histories`
  }

  #sizeOf(position: AuthPosition): number {
    return this.layers.get(position)?.length ?? 0
  }

  /**
   * Builds the states of a revision in which auth is enabled. These are the states in `alreadyEnabled`, plus those
   * reached by enabling auth at this revision.
   */
  #buildEnabledLayer(off: AuthPosition, alreadyEnabled: readonly AuthStateNode[] = []): void {
    const on = off + 1
    const enableRequests = (this.#responsesByPosition.get(on) ?? []).filter(
      operation => operation.kind === 'change' && operation.change.type === 'enable'
    )
    const newlyEnabled = (this.layers.get(off) ?? []).flatMap(node => [
      ...enableRequests
        .slice(0, 1)
        .flatMap(operation => (operation.kind === 'change' ? this.#applyChange(node, operation) : [])),
      ...this.#applyIndeterminate(node, on).filter(({ state }) => state.isEnabled)
    ])
    const nodes = this.#filterConsistent(on, [...alreadyEnabled, ...newlyEnabled])
    if (nodes.length > 0) this.layers.set(on, nodes)
  }

  /**
   * Returns the states at position `to` that one change can reach from `nodes`. If `disables` is set, only changes that
   * disable auth count.
   */
  #successors(
    nodes: readonly AuthStateNode[],
    to: AuthPosition,
    owners: readonly AcknowledgedAuthOperation[],
    disables: boolean
  ): AuthStateNode[] {
    const [owner] = owners
    if (owner !== undefined) {
      if (disables || owner.kind !== 'change' || authPositionOf(owner) !== to) return []
      return nodes.flatMap(node => this.#applyChange(node, owner))
    }
    const candidates = (this.#responsesByPosition.get(to) ?? []).filter(
      operation => operation.kind === 'change' && operation.change.type !== 'enable'
    )
    const isFitting = ({ state }: AuthStateNode, before: AuthStateNode): boolean =>
      disables === (before.state.isEnabled && !state.isEnabled)
    return nodes.flatMap(node => {
      const successors = [
        ...candidates.flatMap(operation => (operation.kind === 'change' ? this.#applyChange(node, operation) : [])),
        ...this.#applyIndeterminate(node, to)
      ]
      const others =
        this.#partial && !disables
          ? [
              {
                state: node.state,
                appliedIndeterminate: node.appliedIndeterminate,
                predecessors: [node],
                isPossible: false
              }
            ]
          : []
      return [...successors.filter(next => isFitting(next, node) && next.state.isEnabled === (to % 2 === 1)), ...others]
    })
  }

  #applyChange(node: AuthStateNode, { change }: AuthChangeOperation): AuthStateNode[] {
    const state = applyAuthChange(node.state, change)
    return typeof state === 'string' || state === node.state
      ? []
      : [{ state, appliedIndeterminate: node.appliedIndeterminate, predecessors: [node], isPossible: false }]
  }

  /**
   * Returns the states reached by one indeterminate change that was invoked before any client saw position `to`. Among
   * identical changes, only the first unused one is tried.
   */
  #applyIndeterminate(node: AuthStateNode, to: AuthPosition): AuthStateNode[] {
    const reachedByUs = this.#reachedByUs.get(to) ?? Number.POSITIVE_INFINITY
    return this.#indeterminate.flatMap((pending, changeIndex) => {
      if (pending.invokedUs >= reachedByUs || node.appliedIndeterminate.includes(changeIndex)) return []
      const same = this.#previousIdentical[changeIndex] as number
      if (same >= 0 && !node.appliedIndeterminate.includes(same)) return []
      return this.#applyChange(node, pending).map(next => ({
        ...next,
        appliedIndeterminate: [...node.appliedIndeterminate, changeIndex].sort((a, b) => a - b)
      }))
    })
  }

  /** Removes duplicate nodes, and keeps those that are consistent with all responses at this position. */
  #filterConsistent(position: AuthPosition, nodes: readonly AuthStateNode[]): AuthStateNode[] {
    const byText = new Map<string, AuthStateNode>()
    for (const node of nodes) {
      const text = `${node.appliedIndeterminate.join()} ${serializeAuthState(node.state)}`
      const same = byText.get(text)
      if (same === undefined) byText.set(text, node)
      else same.predecessors.push(...node.predecessors)
    }
    let remaining = [...byText.values()]
    for (const response of this.#responsesByPosition.get(position) ?? []) {
      const consistent = remaining.filter(({ state }) => this.#isConsistent(response, state))
      if (consistent.length === 0 && remaining.length > 0)
        this.#recordContradiction(
          'authTrue',
          response,
          `the actual state was: ${firstLines(
            remaining.map(candidate => serializeAuthState(candidate.state)),
            3
          ).join(' or ')}`
        )
      remaining = consistent
    }
    if (remaining.length > layerNodesMax) remaining = mergeEqualStates(remaining)
    this.#nodeCount += remaining.length
    return remaining
  }

  #isConsistent(response: AcknowledgedAuthOperation, state: AuthState): boolean {
    if (response.kind === 'change')
      return isAlwaysEffective(response) || applyAuthChange(state, response.change) === state
    return this.#partial || matchesQueryResponse(response, state)
  }

  #reportGap(revision: number, owner: AcknowledgedAuthOperation | undefined, nodes: readonly AuthStateNode[]): void {
    if (owner !== undefined && owner.kind === 'change') {
      const rejections = new Set(
        nodes.map(({ state }) => applyAuthChange(state, owner.change)).filter(result => typeof result === 'string')
      )
      const reason =
        rejections.size > 0
          ? `it should have been rejected: ${[...rejections].join(' or ')}`
          : 'auth was turned on or off before it'
      return this.#recordContradiction('authTrue', owner, reason)
    }
    const culprit = this.acknowledged.find(result => authPositionOf(result) >= revision * 2)
    this.#recordContradiction('authRevision', culprit, `no request explains auth revision ${revision}`)
  }

  #recordContradiction(
    guarantee: AuthContradiction['guarantee'],
    culprit: AuthOperation | undefined,
    message: string
  ): void {
    this.contradiction ??= { guarantee, operation: culprit, message }
  }

  /** Adds the states after the last response, because unresolved indeterminate changes may still take effect. */
  #extendPastLastResponse(): void {
    if (this.#indeterminate.length === 0) return
    const nodesBefore = this.#nodeCount
    for (let revision = Math.floor(this.lastPosition / 2) + 1; ; revision++) {
      const [off, on] = [revision * 2, revision * 2 + 1]
      const [disabledNodes, enabledNodes] = [
        this.#responsesByPosition.has(off - 1) ? [] : (this.layers.get(off - 2) ?? []),
        this.layers.get(off - 1) ?? []
      ]
      const next = [
        ...this.#successors(disabledNodes, off, [], false),
        ...this.#successors(enabledNodes, off, [], true)
      ]
      this.layers.set(off, this.#filterConsistent(off, next))
      this.#buildEnabledLayer(off, this.#successors(enabledNodes, on, [], false))
      if (this.#partial || this.#nodeCount - nodesBefore > trailingNodesMax) {
        this.isTruncated = true
        return
      }
      if (this.#sizeOf(off) + this.#sizeOf(on) === 0) return
    }
  }

  /** Keeps only the nodes that lead to the last response or follow it. The other states cannot have occurred. */
  #markPossible(): void {
    const mark = (node: AuthStateNode): void => {
      const stack = [node]
      for (let current = stack.pop(); current !== undefined; current = stack.pop()) {
        if (current.isPossible) continue
        current.isPossible = true
        stack.push(...current.predecessors)
      }
    }
    for (const [position, nodes] of this.layers) if (position >= this.lastPosition) nodes.forEach(mark)
    if (!this.#responsesByPosition.has(this.lastPosition))
      for (const node of this.layers.get(this.lastPosition - 1) ?? []) mark(node)
    for (const [position, nodes] of this.layers) {
      const possible = nodes.filter(({ isPossible }) => isPossible)
      if (possible.length > 0) this.layers.set(position, possible)
      else this.layers.delete(position)
    }
  }
}

/** Merges nodes with equal states. The merged node counts a change as applied only if all of those nodes applied it. */
function mergeEqualStates(nodes: readonly AuthStateNode[]): AuthStateNode[] {
  const byState = new Map<string, AuthStateNode>()
  for (const node of nodes) {
    const text = serializeAuthState(node.state)
    const same = byState.get(text)
    const appliedIndeterminate =
      same === undefined
        ? node.appliedIndeterminate
        : same.appliedIndeterminate.filter(changeIndex => node.appliedIndeterminate.includes(changeIndex))
    byState.set(text, {
      ...node,
      appliedIndeterminate,
      predecessors: [...(same?.predecessors ?? []), ...node.predecessors]
    })
  }
  return [...byState.values()]
}

function matchesQueryResponse(
  { query, outcome }: AuthQueryOperation & AcknowledgedAuthOperation,
  state: AuthState
): boolean {
  const { users, roles, permissions } = outcome.value
  const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b)
  switch (query.type) {
    case 'status':
      return true
    case 'users':
      return isSame(users, Object.keys(state.users).sort())
    case 'roles':
      return isSame(roles, Object.keys(state.roles).sort())
    case 'user':
      return isSame(roles, getOwn(state.users, query.name)?.roles)
    case 'role':
      return isSame(permissions?.map(permissionText), getOwn(state.roles, query.name)?.map(permissionText))
  }
}

const permissionText = ({
  access,
  key,
  end = ''
}: {
  readonly access: string
  readonly key: string
  readonly end?: string | undefined
}): string => `${access} ${key} ${end}`
