// Defines a pod security check, and the helpers that format its violations with upstream's wording.

import type { Container, PodSpec, PodTemplateSpec } from '../../../kinds/index.js'

export interface Check {
  readonly id: string
  /** The Kubernetes minor version that introduced the check. Without it, the check applies from the first version. */
  readonly since?: number
  /** The minor version from which another check replaces this one. */
  readonly until?: number
  /** Checks of a lower level that this check already covers. */
  readonly replaces?: readonly string[]
  /** Returns undefined if the pod complies. `minor` is the version of the standard to apply. */
  readonly check: (pod: PodTemplateSpec, minor: number) => Fault | undefined
}

export interface Fault {
  readonly reason: string
  readonly detail: string
}

export const fault = (reason: string, detail: string): Fault => ({ reason, detail })

/** Since 1.35 a pod in its own user namespace is exempt from some rules. */
export const hasOwnUsers = ({ hostUsers }: PodSpec, minor: number): boolean => minor >= 35 && hostUsers === false

/** Returns all containers, in the order in which upstream visits them. */
export const containersOf = ({ initContainers = [], containers, ephemeralContainers = [] }: PodSpec): readonly Container[] => [
  ...initContainers,
  ...containers,
  ...ephemeralContainers
]

/** Formats a list as `"a", "b"`. */
export const listed = (items: readonly string[]): string => (items.length === 0 ? '' : `"${items.join('", "')}"`)

export const counted = (what: string, items: readonly unknown[]): string => (items.length === 1 ? what : `${what}s`)

/** Formats a list as `containers "a", "b"`. */
export const quoted = (containers: readonly Container[]): string =>
  `${counted('container', containers)} ${listed(containers.map(({ name }) => name))}`

export const sorted = (items: ReadonlySet<string>): string[] => [...items].sort()

type Context = NonNullable<Container['securityContext']> & NonNullable<PodSpec['securityContext']>

/** Lists the owners of the security contexts that match, as message fragments such as `pod` and `containers "a", "b"`. */
export function setBy(spec: PodSpec, isSet: (context: Partial<Context>) => boolean): string[] {
  const isBad = (context: Partial<Context> | undefined): boolean => context !== undefined && isSet(context)
  const setters = isBad(spec.securityContext as Partial<Context> | undefined) ? ['pod'] : []
  const names = containersOf(spec).filter(({ securityContext }) => isBad(securityContext as Partial<Context> | undefined))
  return names.length === 0 ? setters : [...setters, quoted(names)]
}
