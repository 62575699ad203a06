// Check: one rule of pod security: why a pod breaks it, in upstream's words.

import type { Container, PodSpec, PodTemplateSpec } from '../../../kinds/index.js'

export interface Check {
  readonly id: string
  /** The minor version of Kubernetes that brought it. Absent: it was always there. */
  readonly since?: number
  /** The minor version from which another has its place. */
  readonly until?: number
  /** Checks of a lower level that this check already covers. */
  readonly replaces?: readonly string[]
  /** Undefined: the pod keeps it. `minor`: the version whose rules count. */
  readonly check: (pod: PodTemplateSpec, minor: number) => Fault | undefined
}

export interface Fault {
  readonly reason: string
  readonly detail: string
}

export const fault = (reason: string, detail: string): Fault => ({ reason, detail })

/** Since 1.35 a pod in its own user namespace is exempt from some rules. */
export const hasOwnUsers = ({ hostUsers }: PodSpec, minor: number): boolean => minor >= 35 && hostUsers === false

/** In upstream's order. */
export const containersOf = ({ initContainers = [], containers, ephemeralContainers = [] }: PodSpec): readonly Container[] => [
  ...initContainers,
  ...containers,
  ...ephemeralContainers
]

/** `"a", "b"` */
export const listed = (items: readonly string[]): string => (items.length === 0 ? '' : `"${items.join('", "')}"`)

/** `container` or `containers`, as there are one or more. */
export const counted = (what: string, items: readonly unknown[]): string => (items.length === 1 ? what : `${what}s`)

/** `containers "a", "b"` */
export const quoted = (containers: readonly Container[]): string =>
  `${counted('container', containers)} ${listed(containers.map(({ name }) => name))}`

export const sorted = (items: ReadonlySet<string>): string[] => [...items].sort()

type Context = NonNullable<Container['securityContext']> & NonNullable<PodSpec['securityContext']>

/** Who sets something in a security context: `pod`, `containers "a", "b"`. */
export function setBy(spec: PodSpec, isSet: (context: Partial<Context>) => boolean): string[] {
  const isBad = (context: Partial<Context> | undefined): boolean => context !== undefined && isSet(context)
  const setters = isBad(spec.securityContext as Partial<Context> | undefined) ? ['pod'] : []
  const names = containersOf(spec).filter(({ securityContext }) => isBad(securityContext as Partial<Context> | undefined))
  return names.length === 0 ? setters : [...setters, quoted(names)]
}
