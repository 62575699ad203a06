// The CEL functions that parse and compare semantic versions (apiserver, pkg/cel/library/semverlib.go).

import { Failure, Special, type Value } from '../values/value.js'
import { type Library, typeNames } from './signature.js'

const intMax = 2n ** 63n - 1n

export class Version extends Special {
  readonly type = typeNames.Semver as (typeof typeNames)[string]
  readonly numbers: readonly bigint[]
  /** The pre-release identifiers, as in `alpha.1`. */
  readonly stages: readonly string[]

  constructor(numbers: readonly bigint[], stages: readonly string[]) {
    super()
    this.numbers = numbers
    this.stages = stages
  }

  equals(other: Special): boolean {
    return other instanceof Version && compareVersions(this, other) === 0
  }
}

/** No real version string is longer than this. */
const versionCharactersMax = 1000
const number = '(0|[1-9]\\d*)'
const pattern = new RegExp(`^${number}\\.${number}\\.${number}(?:-([0-9A-Za-z.-]+))?(?:\\+([0-9A-Za-z.-]+))?$`)

export function parseVersion(text: string): Version | Failure {
  const fault = new Failure(text === '' ? 'Version string empty' : 'No Major.Minor.Patch elements found')
  const found = text.length > versionCharactersMax ? null : pattern.exec(text)
  if (found === null) return fault
  const [, major = '', minor = '', patch = '', before, build] = found
  const stages = before?.split('.') ?? []
  const isWrong = stages.some(stage => stage === '' || /^0\d+$/.test(stage)) || (build?.split('.') ?? []).includes('')
  const numbers = [major, minor, patch].map(BigInt)
  return isWrong || numbers.some(value => value > intMax) ? fault : new Version(numbers, stages)
}

/** Removes a `v` prefix and leading zeros, and fills in a missing minor or patch number. */
function normalize(text: string): string {
  const [major = '', minor, ...rest] = text.replace(/^v/, '').split('.')
  const patch = rest.length === 0 ? undefined : rest.join('.')
  if (patch === undefined && /[+-]/.test(minor ?? major)) return text
  return [major, minor ?? '0', patch ?? '0'].map(part => part.replace(/^0+(?=\d)/, '')).join('.')
}

function compareVersions(a: Version, b: Version): number {
  for (const [at, value] of a.numbers.entries()) {
    const other = b.numbers[at] as bigint
    if (value !== other) return value < other ? -1 : 1
  }
  if (a.stages.length === 0 || b.stages.length === 0) return Math.sign(b.stages.length - a.stages.length)
  for (const [at, stage] of a.stages.entries()) {
    const other = b.stages[at]
    if (other === undefined) return 1
    if (stage !== other) return compareStages(stage, other)
  }
  return Math.sign(a.stages.length - b.stages.length)
}

function compareStages(a: string, b: string): number {
  const [isNumber, isOtherNumber] = [/^\d+$/.test(a), /^\d+$/.test(b)]
  if (isNumber !== isOtherNumber) return isNumber ? -1 : 1
  return (isNumber ? BigInt(a) < BigInt(b) : a < b) ? -1 : 1
}

const made = (text: string, normalizes: boolean): Value => parseVersion(normalizes ? normalize(text) : text)
const reading = (at: number) => ({ 'Semver.() -> int': ({ numbers }: Version) => numbers[at] as bigint })

export const versions: Library = {
  semver: { '(string) -> Semver': (text: string) => made(text, false), '(string, bool) -> Semver': made },
  isSemver: {
    '(string) -> bool': (text: string) => made(text, false) instanceof Version,
    '(string, bool) -> bool': (text: string, normalizes: boolean) => made(text, normalizes) instanceof Version
  },
  major: reading(0),
  minor: reading(1),
  patch: reading(2),
  isGreaterThan: { 'Semver.(Semver) -> bool': (a: Version, b: Version) => compareVersions(a, b) > 0 },
  isLessThan: { 'Semver.(Semver) -> bool': (a: Version, b: Version) => compareVersions(a, b) < 0 },
  compareTo: { 'Semver.(Semver) -> int': (a: Version, b: Version) => BigInt(compareVersions(a, b)) }
}
