// The weights of a user's operations, and the user's other options.

import type { Random } from '../../../../runtime/std/index.js'
import type { ApiRecorder } from '../../../checkers/index.js'
import type { ManagedKind } from './managed-kinds/index.js'

/** The default relative weights of a user's operations. */
export const defaultUserMix = { deployment: 40, service: 20, own: 40, count: 45, share: 30, list: 25, get: 20 }
type OptionalAction = 'dependent' | 'gear' | 'quota' | 'role' | 'managed'
export type UserAction = keyof typeof defaultUserMix | OptionalAction
export type UserMix = Readonly<Record<keyof typeof defaultUserMix, number>> &
  Readonly<Partial<Record<OptionalAction, number>>>

/** The number of ConfigMaps in each group: private to one user, shared counters, and shared by all users. */
export const ownConfigMapCount = 4
export const counterCount = 2
export const sharedConfigMapCount = 6

export interface UserOptions {
  readonly name: string
  readonly namespace: string
  readonly random: Random
  readonly recorder: ApiRecorder
  readonly deploymentsMax: number
  readonly replicasMin?: number
  readonly replicasMax: number
  readonly mix?: UserMix
  readonly enabledKinds?: readonly ManagedKind[]
  /** A second namespace, for dependents whose owner references point outside their own namespace. */
  readonly otherNamespace?: string
}
