// Defines a pod security check, and the helpers that format its violations with upstream's wording.

import type { Container, PodSpec, PodTemplateSpec } from '../../../kinds/index.js'

export interface PodSecurityCheck {
  readonly id: string
  /** The Kubernetes minor version that introduced the check. Without it, the check applies from the first version. */
  readonly since?: number
  /** The minor version from which another check replaces this one. */
  readonly until?: number
  /** Checks of a lower level that this check already covers. */
  readonly replaces?: readonly string[]
  /** Returns undefined if the pod complies. `minor` is the version of the standard to apply. */
  readonly check: (pod: PodTemplateSpec, minor: number) => PodSecurityViolation | undefined
}

export interface PodSecurityViolation {
  readonly reason: string
  readonly detail: string
}

export const violation = (reason: string, detail: string): PodSecurityViolation => ({ reason, detail })

/** Since 1.35 a pod in its own user namespace is exempt from some rules. */
export const hasUserNamespace = ({ hostUsers }: PodSpec, minor: number): boolean => minor >= 35 && hostUsers === false

/** Returns all containers, in the order in which upstream visits them. */
export const containersOf = ({
  initContainers = [],
  containers,
  ephemeralContainers = []
}: PodSpec): readonly Container[] => [...initContainers, ...containers, ...ephemeralContainers]

/** Formats a list as `"a", "b"`. */
export const joinQuoted = (items: readonly string[]): string => (items.length === 0 ? '' : `"${items.join('", "')}"`)

export const pluralize = (noun: string, items: readonly unknown[]): string => (items.length === 1 ? noun : `${noun}s`)

/** Formats a list as `containers "a", "b"`. */
export const formatContainers = (containers: readonly Container[]): string =>
  `${pluralize('container', containers)} ${joinQuoted(containers.map(({ name }) => name))}`

export const sorted = (items: ReadonlySet<string>): string[] => [...items].sort()

type AnySecurityContext = NonNullable<Container['securityContext']> & NonNullable<PodSpec['securityContext']>

/**
 * Lists the owners of the security contexts that match, as message fragments such as `pod` and `containers "a", "b"`.
 */
export function findSetters(spec: PodSpec, isSet: (context: Partial<AnySecurityContext>) => boolean): string[] {
  const isBad = (context: Partial<AnySecurityContext> | undefined): boolean => context !== undefined && isSet(context)
  const setters = isBad(spec.securityContext as Partial<AnySecurityContext> | undefined) ? ['pod'] : []
  const names = containersOf(spec).filter(({ securityContext }) =>
    isBad(securityContext as Partial<AnySecurityContext> | undefined)
  )
  return names.length === 0 ? setters : [...setters, formatContainers(names)]
}
