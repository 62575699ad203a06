// Parses a namespace's pod security labels into a level and a version for each of the modes enforce, warn and audit
// (k8s.io/pod-security-admission/api).

import { getOwn } from '../../../../runtime/std/index.js'
import { type FieldError, field } from '../../../object/index.js'

export type Level = 'privileged' | 'baseline' | 'restricted'

export interface Standard {
  readonly level: Level
  /** The Kubernetes minor version. Infinity means "latest". */
  readonly minor: number
}

export interface Policy {
  readonly enforce: Standard
  readonly audit: Standard
  readonly warn: Standard
  /** Errors in the labels. The policy still applies, in its strictest interpretation. */
  readonly faults: readonly FieldError[]
}

const levels: readonly Level[] = ['privileged', 'baseline', 'restricted']
const latest = Number.POSITIVE_INFINITY
const usual: Standard = { level: 'privileged', minor: latest }
const prefix = 'pod-security.kubernetes.io/'
const versionForm = /^v1\.([0-9]|[1-9][0-9]*)$/

type Labels = Readonly<Record<string, string>>

/** Returns undefined if the namespace has no pod security labels. */
export function policyOf(labels: Labels | undefined): Policy | undefined {
  let isStated = false
  for (const name in labels) isStated ||= name.startsWith(prefix)
  if (labels === undefined || !isStated) return undefined
  const faults: FieldError[] = []
  const enforce = standardOf(labels, 'enforce', 'restricted', faults)
  const audit = standardOf(labels, 'audit', 'privileged', faults)
  const warn = standardOf(labels, 'warn', 'privileged', faults)
  const follows = labels[`${prefix}warn`] === undefined && isLevel(labels[`${prefix}enforce`]) && isStricter(enforce, warn)
  const minor = labels[`${prefix}warn-version`] === undefined ? enforce.minor : warn.minor
  return { enforce, audit, warn: follows ? { level: enforce.level, minor } : warn, faults }
}

/** `otherwise` is used if the label's value is not a valid level. */
function standardOf(labels: Labels, mode: string, otherwise: Level, faults: FieldError[]): Standard {
  const refuse = (name: string, value: string, why: string): void => {
    faults.push(field.invalid(`metadata.labels[${name}]`, value, why))
  }
  let { level, minor } = usual
  const levelText = getOwn(labels, prefix + mode)
  if (isLevel(levelText)) level = levelText
  else if (levelText !== undefined) {
    refuse(prefix + mode, levelText, `must be one of ${levels.join(', ')}`)
    level = otherwise
  }
  const version = labels[`${prefix}${mode}-version`]
  if (version !== undefined && version !== 'latest') {
    const match = versionForm.exec(version)
    if (match === null) refuse(`${prefix}${mode}-version`, version, 'must be "latest" or "v1.x"')
    else minor = Number(match[1])
  }
  return { level, minor }
}

const isLevel = (text: string | undefined): text is Level => levels.includes(text as Level)

export const isStricter = (a: Standard, b: Standard): boolean => levels.indexOf(a.level) > levels.indexOf(b.level)

/** Formats a standard as, for example, `restricted:latest`. */
export const formatStandard = ({ level, minor }: Standard): string => `${level}:${minor === latest ? 'latest' : `v1.${minor}`}`
