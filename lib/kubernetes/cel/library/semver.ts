// The CEL functions that parse and compare semantic versions (apiserver, pkg/cel/library/semverlib.go).

import { ErrorValue, OpaqueValue, type Value } from '../values/value.js'
import { type FunctionLibrary, typesByName } from './function-signature-parser.js'

const intMax = 2n ** 63n - 1n

export class SemverValue extends OpaqueValue {
  readonly type = typesByName.Semver as (typeof typesByName)[string]
  readonly numbers: readonly bigint[]
  /** The pre-release identifiers, as in `alpha.1`. */
  readonly prerelease: readonly string[]

  constructor(numbers: readonly bigint[], prerelease: readonly string[]) {
    super()
    this.numbers = numbers
    this.prerelease = prerelease
  }

  equals(other: OpaqueValue): boolean {
    return other instanceof SemverValue && compareVersions(this, other) === 0
  }
}

/** No real version string is longer than this. */
const versionCharactersMax = 1000
const number = '(0|[1-9]\\d*)'
const pattern = new RegExp(`^${number}\\.${number}\\.${number}(?:-([0-9A-Za-z.-]+))?(?:\\+([0-9A-Za-z.-]+))?$`)

export function parseSemver(text: string): SemverValue | ErrorValue {
  const failure = new ErrorValue(text === '' ? 'Version string empty' : 'No Major.Minor.Patch elements found')
  const found = text.length > versionCharactersMax ? null : pattern.exec(text)
  if (found === null) return failure
  const [, major = '', minor = '', patch = '', prereleaseText, build] = found
  const prerelease = prereleaseText?.split('.') ?? []
  const isInvalid =
    prerelease.some(identifier => identifier === '' || /^0\d+$/.test(identifier)) ||
    (build?.split('.') ?? []).includes('')
  const numbers = [major, minor, patch].map(BigInt)
  return isInvalid || numbers.some(value => value > intMax) ? failure : new SemverValue(numbers, prerelease)
}

/** Removes a `v` prefix and leading zeros, and fills in a missing minor or patch number. */
function normalize(text: string): string {
  const [major = '', minor, ...rest] = text.replace(/^v/, '').split('.')
  const patch = rest.length === 0 ? undefined : rest.join('.')
  if (patch === undefined && /[+-]/.test(minor ?? major)) return text
  return [major, minor ?? '0', patch ?? '0'].map(part => part.replace(/^0+(?=\d)/, '')).join('.')
}

function compareVersions(a: SemverValue, b: SemverValue): number {
  for (const [at, value] of a.numbers.entries()) {
    const other = b.numbers[at] as bigint
    if (value !== other) return value < other ? -1 : 1
  }
  if (a.prerelease.length === 0 || b.prerelease.length === 0)
    return Math.sign(b.prerelease.length - a.prerelease.length)
  for (const [at, identifier] of a.prerelease.entries()) {
    const other = b.prerelease[at]
    if (other === undefined) return 1
    if (identifier !== other) return comparePrereleaseIdentifiers(identifier, other)
  }
  return Math.sign(a.prerelease.length - b.prerelease.length)
}

function comparePrereleaseIdentifiers(a: string, b: string): number {
  const [isNumber, isOtherNumber] = [/^\d+$/.test(a), /^\d+$/.test(b)]
  if (isNumber !== isOtherNumber) return isNumber ? -1 : 1
  return (isNumber ? BigInt(a) < BigInt(b) : a < b) ? -1 : 1
}

const toSemver = (text: string, normalizes: boolean): Value => parseSemver(normalizes ? normalize(text) : text)
const accessor = (at: number) => ({ 'Semver.() -> int': ({ numbers }: SemverValue) => numbers[at] as bigint })

export const semverLibrary: FunctionLibrary = {
  semver: { '(string) -> Semver': (text: string) => toSemver(text, false), '(string, bool) -> Semver': toSemver },
  isSemver: {
    '(string) -> bool': (text: string) => toSemver(text, false) instanceof SemverValue,
    '(string, bool) -> bool': (text: string, normalizes: boolean) => toSemver(text, normalizes) instanceof SemverValue
  },
  major: accessor(0),
  minor: accessor(1),
  patch: accessor(2),
  isGreaterThan: { 'Semver.(Semver) -> bool': (a: SemverValue, b: SemverValue) => compareVersions(a, b) > 0 },
  isLessThan: { 'Semver.(Semver) -> bool': (a: SemverValue, b: SemverValue) => compareVersions(a, b) < 0 },
  compareTo: { 'Semver.(Semver) -> int': (a: SemverValue, b: SemverValue) => BigInt(compareVersions(a, b)) }
}
