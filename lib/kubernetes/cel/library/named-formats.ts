// The CEL functions that validate a string against a named format, such as a DNS label or a UUID (apiserver,
// pkg/cel/library/format.go).

import {
  adaptLabelMessage,
  dns1035LabelErrors,
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  labelValueErrors,
  type NameCheck,
  parseTime,
  qualifiedNameErrors
} from '../../object/index.js'
import type { CostMeter } from '../values/cost-meter.js'
import { emptyOptional, List, OpaqueValue, Optional } from '../values/value.js'
import { type FunctionLibrary, typesByName } from './function-signature-parser.js'
import { parseUrl } from './urls.js'

export class NamedFormat extends OpaqueValue {
  readonly type = typesByName.Format as (typeof typesByName)[string]
  readonly name: string
  readonly check: NameCheck
  /** The length of upstream's regular expression for this format, which determines the cost. */
  readonly patternSize: number

  constructor(name: string, patternSize: number, check: NameCheck) {
    super()
    this.name = name
    this.check = check
    this.patternSize = patternSize
  }

  equals(other: OpaqueValue): boolean {
    return other instanceof NamedFormat && other.name === this.name
  }
}

/** The prefix of a generated name may end with a dash. */
const asPrefix =
  (check: NameCheck): NameCheck =>
  text =>
    check(text.length > 1 && text.endsWith('-') ? `${text.slice(0, -2)}a` : text)

const checkFromPredicate =
  (test: (text: string) => boolean, message: string): NameCheck =>
  text =>
    test(text) ? [] : [message]

const isDate = (text: string): boolean =>
  /^\d{4}-\d{2}-\d{2}$/.test(text) && parseTime(`${text}T00:00:00Z`) !== undefined
const isBase64 = (text: string): boolean =>
  /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(text)
const isUuid = (text: string): boolean =>
  /^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$/i.test(text)

const formatsByName: Readonly<Record<string, NamedFormat>> = {
  dns1123Label: new NamedFormat('DNS1123Label', 30, dns1123LabelErrors),
  dns1123Subdomain: new NamedFormat('DNS1123Subdomain', 60, dns1123SubdomainErrors),
  dns1035Label: new NamedFormat('DNS1035Label', 30, dns1035LabelErrors),
  qualifiedName: new NamedFormat('QualifiedName', 60, qualifiedNameErrors),
  dns1123LabelPrefix: new NamedFormat('DNS1123LabelPrefix', 30, asPrefix(dns1123LabelErrors)),
  dns1123SubdomainPrefix: new NamedFormat('DNS1123SubdomainPrefix', 60, asPrefix(dns1123SubdomainErrors)),
  dns1035LabelPrefix: new NamedFormat('DNS1035LabelPrefix', 30, asPrefix(dns1035LabelErrors)),
  labelValue: new NamedFormat('LabelValue', 40, labelValueErrors),
  uri: new NamedFormat('URI', 1103, text => {
    const parsed = parseUrl(text)
    return typeof parsed === 'string' ? [parsed] : []
  }),
  uuid: new NamedFormat('uuid', 83, checkFromPredicate(isUuid, 'does not match the UUID format')),
  byte: new NamedFormat('byte', 84, checkFromPredicate(isBase64, 'invalid base64')),
  date: new NamedFormat('date', 96, checkFromPredicate(isDate, 'invalid date')),
  datetime: new NamedFormat(
    'datetime',
    96,
    checkFromPredicate(text => parseTime(text) !== undefined, 'invalid datetime')
  )
}

export const namedFormatsLibrary: FunctionLibrary = {
  validate: {
    'Format.(string) -> optional(list(string))': (format: NamedFormat, text: string, { gates }: CostMeter) => {
      const errors = format
        .check(text)
        .map(message => adaptLabelMessage(message, gates, format === formatsByName.labelValue))
      return errors.length === 0 ? emptyOptional : new Optional(new List(errors))
    }
  },
  'format.named': {
    '(string) -> optional(Format)': (name: string) =>
      Object.hasOwn(formatsByName, name) ? new Optional(formatsByName[name]) : emptyOptional
  },
  ...Object.fromEntries(
    Object.entries(formatsByName).map(([name, format]) => [`format.${name}`, { '() -> Format': () => format }])
  )
}
