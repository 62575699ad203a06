// The CEL functions that validate a string against a named format, such as a DNS label or a UUID (apiserver,
// pkg/cel/library/format.go).

import {
  dns1035LabelFaults,
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  labelValueFaults,
  labelWording,
  type NameCheck,
  parseTime,
  qualifiedNameFaults
} from '../../object/index.js'
import type { Meter } from '../values/meter.js'
import { List, nothing, Optional, Special } from '../values/value.js'
import { type Library, typeNames } from './signature.js'
import { parseUrl } from './urls.js'

export class Format extends Special {
  readonly type = typeNames.Format as (typeof typeNames)[string]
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

  equals(other: Special): boolean {
    return other instanceof Format && other.name === this.name
  }
}

/** The prefix of a generated name may end with a dash. */
const asPrefix =
  (check: NameCheck): NameCheck =>
  text =>
    check(text.length > 1 && text.endsWith('-') ? `${text.slice(0, -2)}a` : text)

const matching =
  (test: (text: string) => boolean, fault: string): NameCheck =>
  text =>
    test(text) ? [] : [fault]

const isDate = (text: string): boolean => /^\d{4}-\d{2}-\d{2}$/.test(text) && parseTime(`${text}T00:00:00Z`) !== undefined
const isBase64 = (text: string): boolean => /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(text)
const isUuid = (text: string): boolean => /^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$/i.test(text)

const all: Readonly<Record<string, Format>> = {
  dns1123Label: new Format('DNS1123Label', 30, dns1123LabelFaults),
  dns1123Subdomain: new Format('DNS1123Subdomain', 60, dns1123SubdomainFaults),
  dns1035Label: new Format('DNS1035Label', 30, dns1035LabelFaults),
  qualifiedName: new Format('QualifiedName', 60, qualifiedNameFaults),
  dns1123LabelPrefix: new Format('DNS1123LabelPrefix', 30, asPrefix(dns1123LabelFaults)),
  dns1123SubdomainPrefix: new Format('DNS1123SubdomainPrefix', 60, asPrefix(dns1123SubdomainFaults)),
  dns1035LabelPrefix: new Format('DNS1035LabelPrefix', 30, asPrefix(dns1035LabelFaults)),
  labelValue: new Format('LabelValue', 40, labelValueFaults),
  uri: new Format('URI', 1103, text => {
    const parsed = parseUrl(text)
    return typeof parsed === 'string' ? [parsed] : []
  }),
  uuid: new Format('uuid', 83, matching(isUuid, 'does not match the UUID format')),
  byte: new Format('byte', 84, matching(isBase64, 'invalid base64')),
  date: new Format('date', 96, matching(isDate, 'invalid date')),
  datetime: new Format(
    'datetime',
    96,
    matching(text => parseTime(text) !== undefined, 'invalid datetime')
  )
}

export const formats: Library = {
  validate: {
    'Format.(string) -> optional(list(string))': (format: Format, text: string, { gates }: Meter) => {
      const faults = format.check(text).map(fault => labelWording(fault, gates, format === all.labelValue))
      return faults.length === 0 ? nothing : new Optional(new List(faults))
    }
  },
  'format.named': {
    '(string) -> optional(Format)': (name: string) => (Object.hasOwn(all, name) ? new Optional(all[name]) : nothing)
  },
  ...Object.fromEntries(Object.entries(all).map(([name, format]) => [`format.${name}`, { '() -> Format': () => format }]))
}
