// Validates the names of objects, labels, annotations, ports and keys, with upstream's messages
// (k8s.io/apimachinery/pkg/util/validation). Each check returns a list of errors, which is empty for a valid name.
//
// Every write checks many names, and nearly all are valid. A valid name therefore costs one regex match and no
// allocation.

export type NameCheck = (text: string) => readonly string[]

const noErrors: readonly string[] = []

export const annotationBytesMax = 256 * 1024
export const labelValueBytesMax = 63
export const dnsLabelBytesMax = 63
export const dnsSubdomainBytesMax = 253

const dns1123LabelFormat = '[a-z0-9]([-a-z0-9]*[a-z0-9])?'
const dns1123SubdomainFormat = `${dns1123LabelFormat}(\\.${dns1123LabelFormat})*`
const dns1035LabelFormat = '[a-z]([-a-z0-9]*[a-z0-9])?'
const qualifiedNameFormat = '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]'
const labelValueFormat = `(${qualifiedNameFormat})?`
const configKeyFormat = '[-._a-zA-Z0-9]+'
const percentFormat = '[0-9]+%'
const httpHeaderFormat = '[-A-Za-z0-9]+'
const dns1123LabelWithUnderscoreFormat = '_?[a-z0-9]([-_a-z0-9]*[a-z0-9])?'

// These patterns are equivalent to the formats above but cannot backtrack badly. Each repeats one character class and
// checks its ends separately.
const dns1123Label = /^[a-z0-9](?:[-a-z0-9]*[a-z0-9])?$/
const dns1035Label = /^[a-z](?:[-a-z0-9]*[a-z0-9])?$/
const qualifiedName = /^[A-Za-z0-9](?:[-A-Za-z0-9_.]*[A-Za-z0-9])?$/
const dns1123Subdomain = /^[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*$/
const subdomainWithUnderscore = /^_?[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?(?:\._?[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?)*$/
const prefixedName =
  /^[a-z0-9](?:[-a-z0-9]*[a-z0-9])?(?:\.[a-z0-9](?:[-a-z0-9]*[a-z0-9])?)*\/[A-Za-z0-9](?:[-A-Za-z0-9_.]*[A-Za-z0-9])?$/
const configKey = /^[-._a-zA-Z0-9]+$/
const envName = /^[ -<>-~]+$/
const portName = /^[-a-z0-9]+$/
const httpHeader = /^[-A-Za-z0-9]+$/
const percent = /^[0-9]+%$/
const nonAscii = /[\u0080-\uffff]/

/** Returns the length in UTF-8 bytes, which is the unit of upstream's limits. */
export function byteLength(text: string): number {
  let bytes = text.length
  if (!nonAscii.test(text)) return bytes
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index)
    if (code < 0x80) continue
    if (code < 0x800) bytes += 1
    else if (code >= 0xd800 && code < 0xdc00 && isLowSurrogate(text.charCodeAt(index + 1))) {
      bytes += 2
      index++
    } else bytes += 2
  }
  return bytes
}

// Upstream's message says characters, although the limit is in bytes.
export const maxBytesMessage = (max: number): string => `must be no more than ${max} characters`

export const rangeMessage = (low: number, high: number): string => `must be between ${low} and ${high}, inclusive`

export function dns1123LabelErrors(text: string): readonly string[] {
  if (text.length <= dnsLabelBytesMax && dns1123Label.test(text)) return noErrors
  const errors = lengthErrors(text, dnsLabelBytesMax)
  if (dns1123Label.test(text)) return errors
  if (isSubdomain(text)) errors.push('must not contain dots')
  else {
    const rule =
      "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start and end with an alphanumeric character"
    errors.push(regexMessage(rule, dns1123LabelFormat, 'my-name', '123-abc'))
  }
  return errors
}

export function dns1123SubdomainErrors(text: string): readonly string[] {
  if (text.length <= dnsSubdomainBytesMax && dns1123Subdomain.test(text)) return noErrors
  const errors = lengthErrors(text, dnsSubdomainBytesMax)
  if (!isSubdomain(text)) {
    const rule =
      "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character"
    errors.push(regexMessage(rule, dns1123SubdomainFormat, 'example.com'))
  }
  return errors
}

/** Validates a wildcard domain such as `*.example.com`. */
export function wildcardDomainErrors(text: string): readonly string[] {
  const isWildcard = text.startsWith('*.') && isSubdomain(text.slice(2))
  if (text.length <= dnsSubdomainBytesMax && isWildcard) return noErrors
  const errors = lengthErrors(text, dnsSubdomainBytesMax)
  if (!isWildcard) {
    const rule =
      "a wildcard DNS-1123 subdomain must start with '*.', followed by a valid DNS subdomain, which must consist of lower case alphanumeric characters, '-' or '.' and end with an alphanumeric character"
    errors.push(regexMessage(rule, `\\*\\.${dns1123SubdomainFormat}`, '*.example.com'))
  }
  return errors
}

/** Validates a DNS search domain of a pod, whose labels may start with an underscore. */
export function searchDomainErrors(text: string): readonly string[] {
  if (text.length <= dnsSubdomainBytesMax && subdomainWithUnderscore.test(text)) return noErrors
  const errors = lengthErrors(text, dnsSubdomainBytesMax)
  if (text.length > dnsSubdomainBytesMax || !subdomainWithUnderscore.test(text)) {
    const rule =
      "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '_', '-' or '.', and must start and end with an alphanumeric character"
    const format = `${dns1123LabelWithUnderscoreFormat}(\\.${dns1123LabelWithUnderscoreFormat})*`
    errors.push(regexMessage(rule, format, 'example.com'))
  }
  return errors
}

export function dns1035LabelErrors(text: string): readonly string[] {
  if (text.length <= dnsLabelBytesMax && dns1035Label.test(text)) return noErrors
  const errors = lengthErrors(text, dnsLabelBytesMax)
  if (!dns1035Label.test(text)) {
    const rule =
      "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an alphabetic character, and end with an alphanumeric character"
    errors.push(regexMessage(rule, dns1035LabelFormat, 'my-name', 'abc-123'))
  }
  return errors
}

/**
 * Validates the form `[prefix/]name`. It applies to label keys, lower-cased annotation keys, finalizers, condition
 * types and resource names.
 */
export function qualifiedNameErrors(text: string): readonly string[] {
  const slash = text.indexOf('/')
  if (text.length - slash - 1 <= labelValueBytesMax) {
    if (slash < 0 ? qualifiedName.test(text) : slash <= dnsSubdomainBytesMax && prefixedName.test(text)) return noErrors
  }
  const rule =
    "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character"
  const errors: string[] = []
  const parts = text.split('/')
  if (parts.length > 2) {
    const message = regexMessage(`a qualified name ${rule}`, qualifiedNameFormat, 'MyName', 'my.name', '123-abc')
    return [`${message} with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')`]
  }
  const name = parts[parts.length - 1] as string
  if (parts.length === 2) {
    const prefix = parts[0] as string
    if (prefix === '') errors.push('prefix part must be non-empty')
    else errors.push(...dns1123SubdomainErrors(prefix).map(error => `prefix part ${error}`))
  }
  if (name === '') errors.push('name part must be non-empty')
  else errors.push(...lengthErrors(name, labelValueBytesMax).map(error => `name part ${error}`))
  if (!qualifiedName.test(name)) {
    errors.push(`name part ${regexMessage(rule, qualifiedNameFormat, 'MyName', 'my.name', '123-abc')}`)
  }
  return errors
}

export function labelValueErrors(text: string): readonly string[] {
  if (text === '' || (text.length <= labelValueBytesMax && qualifiedName.test(text))) return noErrors
  const errors = lengthErrors(text, labelValueBytesMax)
  if (text !== '' && !qualifiedName.test(text)) {
    const rule =
      "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character"
    errors.push(regexMessage(rule, labelValueFormat, 'MyValue', 'my_value', '12345'))
  }
  return errors
}

/** Validates a key of a ConfigMap or Secret. */
export function configKeyErrors(text: string): readonly string[] {
  if (text.length <= dnsSubdomainBytesMax && configKey.test(text) && !text.startsWith('..') && text !== '.')
    return noErrors
  const errors = lengthErrors(text, dnsSubdomainBytesMax)
  if (!configKey.test(text)) {
    const rule = "a valid config key must consist of alphanumeric characters, '-', '_' or '.'"
    errors.push(regexMessage(rule, configKeyFormat, 'key.name', 'KEY_NAME', 'key-name'))
  }
  if (text === '.') errors.push("must not be '.'")
  else if (text === '..') errors.push("must not be '..'")
  else if (text.startsWith('..')) errors.push("must not start with '..'")
  return errors
}

/**
 * Allows any printable ASCII character except '='. This is upstream's relaxed rule, which is generally available since
 * 1.34.
 */
export function envNameErrors(text: string): readonly string[] {
  if (text === '') return ['environment variable name must be non-empty']
  if (envName.test(text)) return noErrors
  return ["a valid environment variable name must consist only of printable ASCII characters other than '='"]
}

export function portNameErrors(text: string): readonly string[] {
  const errors = lengthErrors(text, 15)
  if (!portName.test(text)) errors.push('must contain only alpha-numeric characters (a-z, 0-9), and hyphens (-)')
  if (!/[a-z]/.test(text)) errors.push('must contain at least one letter (a-z)')
  if (text.includes('--')) errors.push('must not contain consecutive hyphens')
  if (text.startsWith('-') || text.endsWith('-')) errors.push('must not begin or end with a hyphen')
  return errors
}

export const portNumberErrors = (port: number): readonly string[] =>
  port >= 1 && port <= 65535 ? noErrors : [rangeMessage(1, 65535)]

export function percentErrors(text: string): readonly string[] {
  if (percent.test(text)) return noErrors
  return [
    regexMessage(
      "a valid percent string must be a numeric string followed by an ending '%'",
      percentFormat,
      '1%',
      '93%'
    )
  ]
}

export function httpHeaderErrors(text: string): readonly string[] {
  if (httpHeader.test(text)) return noErrors
  return [
    regexMessage(
      "a valid HTTP header must consist of alphanumeric characters or '-'",
      httpHeaderFormat,
      'X-Header-Name'
    )
  ]
}

const conditionReason = /^[A-Za-z](?:[A-Za-z0-9_,:]*[A-Za-z0-9_])?$/

export function conditionReasonErrors(text: string): readonly string[] {
  if (conditionReason.test(text)) return noErrors
  const rule =
    "a condition reason must start with alphabetic character, optionally followed by a string of alphanumeric characters or '_,:', and must end with an alphanumeric character or '_'"
  const examples = ['my_name', 'MY_NAME', 'MyName', 'ReasonA,ReasonB', 'ReasonA:ReasonB']
  return [regexMessage(rule, '[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?', ...examples)]
}

/** Validates a single URL path segment. This is the rule for kinds whose names need not be DNS names. */
export function pathSegmentErrors(text: string, isPrefix: boolean): string[] {
  if (!isPrefix && (text === '.' || text === '..')) return [`may not be '${text}'`]
  return ['/', '%'].filter(illegal => text.includes(illegal)).map(illegal => `may not contain '${illegal}'`)
}

/**
 * Turns a string check into an object name check. A generateName prefix may end in a dash, because the generated suffix
 * follows it. Like upstream's NameIsDNSSubdomain, this replaces the last two characters with one, so a name of maximum
 * length plus a dash is a valid prefix.
 */
export const nameRule =
  (check: NameCheck) =>
  (name: string, isPrefix: boolean): readonly string[] =>
    check(isPrefix && name.length > 1 && name.endsWith('-') ? `${name.slice(0, -2)}a` : name)

export const subdomainName = nameRule(dns1123SubdomainErrors)
export const labelName = nameRule(dns1123LabelErrors)
export const dns1035Name = nameRule(dns1035LabelErrors)

function regexMessage(rule: string, format: string, ...examples: readonly string[]): string {
  return `${rule} (e.g. ${examples.map(example => `'${example}', `).join(' or ')}regex used for validation is '${format}')`
}

const lengthErrors = (text: string, max: number): string[] => (byteLength(text) > max ? [maxBytesMessage(max)] : [])

const isSubdomain = (text: string): boolean => text.split('.').every(label => dns1123Label.test(label))

const isLowSurrogate = (code: number): boolean => code >= 0xdc00 && code < 0xe000
