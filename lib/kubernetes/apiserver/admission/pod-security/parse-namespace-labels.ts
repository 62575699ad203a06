// Parses a namespace's pod security labels into a level and a version for each of the modes enforce, warn and audit
// (k8s.io/pod-security-admission/api).

import { getOwn } from '../../../../runtime/std/index.js'
import { type FieldError, field } from '../../../object/index.js'

export type PodSecurityLevel = 'privileged' | 'baseline' | 'restricted'

export interface PodSecurityStandard {
  readonly level: PodSecurityLevel
  /** The Kubernetes minor version. Infinity means "latest". */
  readonly minor: number
}

export interface NamespacePolicy {
  readonly enforce: PodSecurityStandard
  readonly audit: PodSecurityStandard
  readonly warn: PodSecurityStandard
  /**
   * Errors in the labels. The policy still applies. An invalid level counts as `restricted` for enforce and as
   * `privileged` for warn and audit, and an invalid version counts as `latest`.
   */
  readonly labelErrors: readonly FieldError[]
}

const levels: readonly PodSecurityLevel[] = ['privileged', 'baseline', 'restricted']
const latest = Number.POSITIVE_INFINITY
const defaultStandard: PodSecurityStandard = { level: 'privileged', minor: latest }
const prefix = 'pod-security.kubernetes.io/'
const versionPattern = /^v1\.([0-9]|[1-9][0-9]*)$/

type Labels = Readonly<Record<string, string>>

/** Returns undefined if the namespace has no pod security labels. */
export function policyOf(labels: Labels | undefined): NamespacePolicy | undefined {
  let hasPolicyLabel = false
  for (const name in labels) hasPolicyLabel ||= name.startsWith(prefix)
  if (labels === undefined || !hasPolicyLabel) return undefined
  const labelErrors: FieldError[] = []
  const enforce = standardOf(labels, 'enforce', 'restricted', labelErrors)
  const audit = standardOf(labels, 'audit', 'privileged', labelErrors)
  const warn = standardOf(labels, 'warn', 'privileged', labelErrors)
  const warnFollowsEnforce =
    labels[`${prefix}warn`] === undefined && isLevel(labels[`${prefix}enforce`]) && isStricter(enforce, warn)
  const minor = labels[`${prefix}warn-version`] === undefined ? enforce.minor : warn.minor
  return { enforce, audit, warn: warnFollowsEnforce ? { level: enforce.level, minor } : warn, labelErrors }
}

/** `fallbackLevel` is used if the label's value is not a valid level. */
function standardOf(
  labels: Labels,
  mode: string,
  fallbackLevel: PodSecurityLevel,
  labelErrors: FieldError[]
): PodSecurityStandard {
  const addError = (name: string, value: string, message: string): void => {
    labelErrors.push(field.invalid(`metadata.labels[${name}]`, value, message))
  }
  let { level, minor } = defaultStandard
  const levelText = getOwn(labels, prefix + mode)
  if (isLevel(levelText)) level = levelText
  else if (levelText !== undefined) {
    addError(prefix + mode, levelText, `must be one of ${levels.join(', ')}`)
    level = fallbackLevel
  }
  const version = labels[`${prefix}${mode}-version`]
  if (version !== undefined && version !== 'latest') {
    const match = versionPattern.exec(version)
    if (match === null) addError(`${prefix}${mode}-version`, version, 'must be "latest" or "v1.x"')
    else minor = Number(match[1])
  }
  return { level, minor }
}

const isLevel = (text: string | undefined): text is PodSecurityLevel => levels.includes(text as PodSecurityLevel)

export const isStricter = (a: PodSecurityStandard, b: PodSecurityStandard): boolean =>
  levels.indexOf(a.level) > levels.indexOf(b.level)

/** Formats a standard as, for example, `restricted:latest`. */
export const formatStandard = ({ level, minor }: PodSecurityStandard): string =>
  `${level}:${minor === latest ? 'latest' : `v1.${minor}`}`
