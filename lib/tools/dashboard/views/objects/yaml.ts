// Formats an object as readable YAML that parses back to the same values.

import { isMap } from '../../../../kubernetes/object/index.js'

/**
 * Matches strings that are neither numbers nor YAML syntax. They need no quotes, unless they are keywords such as
 * `true`.
 */
const plainScalarPattern = /^[A-Za-z_/][A-Za-z0-9_./@%+()=-]*(?:[ :][A-Za-z0-9_./@%+()=-]+)*$/
const keywordPattern = /^(?:true|false|yes|no|on|off|y|n|null|~)$/i

export function yamlOf(value: unknown): string {
  return `${formatLines(value, '').join('\n')}\n`
}

function formatLines(value: unknown, indent: string): string[] {
  if (Array.isArray(value) && value.length > 0)
    return value.flatMap(entry => {
      const [first = '', ...rest] = formatLines(entry, `${indent}  `)
      return [`${indent}- ${first.trimStart()}`, ...rest]
    })
  if (isMap(value) && Object.keys(value).length > 0)
    return Object.entries(value).flatMap(([name, fieldValue]) =>
      fieldValue === undefined ? [] : formatField(name, fieldValue, indent)
    )
  return [`${indent}${formatScalar(value)}`]
}

function formatField(name: string, value: unknown, indent: string): string[] {
  const head = `${indent}${formatScalar(name)}:`
  if (typeof value === 'string' && isBlock(value)) {
    const indicator = value.endsWith('\n') ? '|' : '|-'
    const text = value.endsWith('\n') ? value.slice(0, -1) : value
    return [`${head} ${indicator}`, ...text.split('\n').map(line => (line === '' ? '' : `${indent}  ${line}`))]
  }
  const isNested = typeof value === 'object' && value !== null && Object.keys(value).length > 0
  if (!isNested) return [`${head} ${formatScalar(value)}`]
  return [head, ...formatLines(value, Array.isArray(value) ? indent : `${indent}  `)]
}

/** Whether the text has several lines and a block scalar preserves it exactly. */
const isBlock = (text: string): boolean =>
  text.includes('\n') && /^\S/.test(text) && !/\n\n$| \n| $/.test(text) && !/\p{Cc}/u.test(text.replaceAll('\n', ''))

function formatScalar(value: unknown): string {
  if (typeof value === 'string')
    return plainScalarPattern.test(value) && !keywordPattern.test(value) ? value : JSON.stringify(value)
  return value === undefined ? 'null' : JSON.stringify(value)
}
