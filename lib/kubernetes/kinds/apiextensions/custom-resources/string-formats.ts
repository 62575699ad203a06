// Checks the string formats that upstream validates (apiextensions-apiserver, pkg/apiserver/validation/formats.go).
// Other formats are ignored.

import { parseGoDuration } from '../../../../runtime/std/index.js'
import { byteLength, dns1123LabelErrors, dns1123SubdomainErrors, parseTime } from '../../../object/index.js'
import { isCidr, isIPv4, isIPv6 } from '../../validation.js'

type Check = (text: string) => boolean

const matching =
  (pattern: RegExp): Check =>
  text =>
    pattern.test(text)

/** `version` and `variant` match the first hex digit of the third and fourth group. */
const uuid = (version = '[0-9a-f]', variant = '[0-9a-f]'): Check =>
  matching(new RegExp(`^[0-9a-f]{8}-?[0-9a-f]{4}-?${version}[0-9a-f]{3}-?${variant}[0-9a-f]{3}-?[0-9a-f]{12}$`, 'i'))

const base64 = /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/
const time = /^\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d(?:\.\d+)?(?:[Zz]|[+-]\d\d:?\d\d)$/
// The pattern is not anchored, because upstream accepts a duration anywhere in the string.
const verboseDurationPattern =
  /\d\s*(?:(?:ns|us|µs|ms|s|m|h|hr|d|w|wk)(?![A-Za-zµ])|nano|micro|milli|sec|min|hour|day|week)/i
// As in upstream's pattern, a hostname with a single label may have a dash only as its second character.
const hostName =
  /^(?:[\p{L}\p{S}0-9](?:-?[\p{L}\p{S}0-9]{0,62})?|(?:[\p{L}\p{S}0-9](?:[\p{L}\p{S}0-9-]{0,61}[\p{L}\p{S}0-9])?\.)+\p{L}{2,63})$/u
const creditCard =
  /^(?:4\d{12}(?:\d{3})?|5[1-5]\d{14}|6(?:011|5\d\d)\d{12}|3[47]\d{13}|3(?:0[0-5]|[68]\d)\d{11}|(?:2131|1800|35\d{3})\d{11})$/

function isDate(text: string): boolean {
  return /^\d{4}-\d\d-\d\d$/.test(text) && parseTime(`${text}T00:00:00Z`) !== undefined
}

function isIsbn(text: string, length: 10 | 13): boolean {
  const digits = text.replace(/[\s-]/g, '')
  if (digits.length !== length || !(length === 10 ? /^\d{9}[\dX]$/ : /^\d{13}$/).test(digits)) return false
  let sum = 0
  for (const [index, digit] of [...digits].entries()) {
    const value = digit === 'X' ? 10 : Number(digit)
    sum += length === 10 ? (index + 1) * value : value * (index % 2 === 0 ? 1 : 3)
  }
  return sum % (length === 10 ? 11 : 10) === 0
}

const isUri = (text: string): boolean =>
  text === '*' ||
  ((text.startsWith('/') || /^[A-Za-z][A-Za-z0-9+.-]*:/.test(text)) && !/[\s\p{Cc}]|%(?![0-9A-Fa-f]{2})/u.test(text))

/** The keys are the format names with dashes removed. */
const checks: Readonly<Record<string, Check>> = {
  bsonobjectid: matching(/^[0-9a-f]{24}$/i),
  byte: text => text !== '' && base64.test(text),
  cidr: isCidr,
  creditcard: text => creditCard.test(text.replace(/\D/g, '')),
  date: isDate,
  datetime: text => time.test(text) && parseTime(text) !== undefined,
  duration: text => parseGoDuration(text) !== undefined || verboseDurationPattern.test(text),
  email: matching(/^(?:[^<>@]*<)?[^\s<>@]+@[^\s<>@]+>?$/),
  hexcolor: matching(/^#?(?:[0-9a-f]{3}|[0-9a-f]{6})$/i),
  hostname: text =>
    byteLength(text) <= 255 && hostName.test(text) && text.split('.').every(label => byteLength(label) <= 63),
  ipv4: isIPv4,
  ipv6: isIPv6,
  isbn: text => isIsbn(text, 10) || isIsbn(text, 13),
  isbn10: text => isIsbn(text, 10),
  isbn13: text => isIsbn(text, 13),
  k8slongname: text => dns1123SubdomainErrors(text).length === 0,
  k8sshortname: text => dns1123LabelErrors(text).length === 0,
  mac: matching(
    /^(?:[0-9a-f]{2}([:-])(?:[0-9a-f]{2}\1){4}(?:(?:[0-9a-f]{2}\1){2})?[0-9a-f]{2}|[0-9a-f]{4}\.[0-9a-f]{4}\.[0-9a-f]{4})$/i
  ),
  password: () => true,
  rgbcolor: matching(/^rgb\(\s*\d{1,3}\s*,\s*\d{1,3}\s*,\s*\d{1,3}\s*\)$/),
  ssn: matching(/^\d{3}[- ]?\d{2}[- ]?\d{4}$/),
  uri: isUri,
  uuid: uuid(),
  uuid3: uuid('3'),
  uuid4: uuid('4', '[89ab]'),
  uuid5: uuid('5', '[89ab]')
}

const numberFormats: Readonly<Record<string, readonly string[]>> = {
  integer: ['int32', 'int64'],
  number: ['float', 'double']
}

const checkOf = (format: string): Check | undefined => {
  const name = format.replaceAll('-', '')
  return Object.hasOwn(checks, name) ? checks[name] : undefined
}

/** Returns whether upstream recognizes the format for this type. */
export function isKnownFormat(format: string, type = ''): boolean {
  if (type === '' || type === 'string') return checkOf(format) !== undefined
  return Object.hasOwn(numberFormats, type) && (numberFormats[type] as readonly string[]).includes(format)
}

export const matchesFormat = (text: string, format: string): boolean => checkOf(format)?.(text) ?? true

/** Returns whether the number fits into the Go type for this format. */
export function isInRange(value: number | bigint, type: string | undefined, format: string): boolean {
  if (type !== 'integer') return type !== 'number' || format !== 'float' || Number.isFinite(Math.fround(Number(value)))
  const limit = format === 'int32' ? 2 ** 31 : 2 ** 63
  return Number.isInteger(Number(value)) && value >= -limit && value < limit
}
