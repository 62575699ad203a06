// Implements `map SOURCE $NAME { VALUE RESULT; … }`, which derives a variable from other variables.

import { configError, type Directive } from './config-parser.js'

export interface VariableMap {
  readonly source: string
  readonly rows: readonly { readonly pattern: string | RegExp; readonly result: string }[]
  readonly otherwise: string // The result of the `default` row.
}

const switches = ['hostnames', 'volatile']

export function parseMap({ args, block = [], at }: Directive): readonly [name: string, map: VariableMap] {
  const [source = '', name = ''] = args
  if (args.length !== 2 || !name.startsWith('$'))
    throw configError('invalid number of arguments in "map" directive', at)
  const entries = block.filter(row => !(switches.includes(row.name) && row.args.length === 0))
  const rows = entries
    .filter(row => row.name !== 'default')
    .map(row => ({ pattern: patternOf(row), result: row.args[0] ?? '' }))
  return [name.slice(1), { source, rows, otherwise: entries.find(row => row.name === 'default')?.args[0] ?? '' }]
}

/** As in nginx, an exact match takes precedence over any regular expression. */
export function evaluateMap({ rows, otherwise }: VariableMap, value: string): string {
  const exact = rows.find(({ pattern }) => typeof pattern === 'string' && pattern.toLowerCase() === value.toLowerCase())
  return (exact ?? rows.find(({ pattern }) => typeof pattern !== 'string' && pattern.test(value)))?.result ?? otherwise
}

function patternOf({ name, at }: Directive): string | RegExp {
  const [, mark, text] = /^(~\*?)(.+)$/s.exec(name) ?? []
  if (text === undefined) return name.replace(/^\\/, '')
  try {
    return new RegExp(text, mark === '~*' ? 'i' : '')
  } catch {
    throw configError(`the regular expression "${text}" cannot be read`, at)
  }
}
