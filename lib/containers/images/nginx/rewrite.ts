// Implements the `rewrite` and `set` directives, which are applied in order before a request is handled.

import { normalizeRequestPath } from '../web/request-path.js'
import { configError, type Directive } from './config-parser.js'
import { expandVariables, type RequestContext } from './variables.js'

export type RewriteRule =
  | { readonly kind: 'set'; readonly name: string; readonly value: string }
  | { readonly kind: 'rewrite'; readonly pattern: RegExp; readonly to: string; readonly flag: string }

/**
 * The result is undefined if no `rewrite` rule matched. 'again' means that the location must be matched again, and
 * 'stay' that the current location handles the new URI.
 */
export type RewriteResult =
  | { readonly kind: 'again' | 'stay' }
  | { readonly kind: 'redirect'; readonly code: number; readonly to: string }
  | undefined

const flags = ['', 'last', 'break', 'redirect', 'permanent']

export function parseRewriteRule({ name, args, at }: Directive): RewriteRule | undefined {
  if (name !== 'set' && name !== 'rewrite') return undefined
  const [first = '', second = '', flag = ''] = args
  if (args.length < 2 || args.length > (name === 'set' ? 2 : 3))
    throw configError(`invalid number of arguments in "${name}" directive`, at)
  if (name === 'set') {
    if (!first.startsWith('$')) throw configError(`invalid variable name "${first}"`, at)
    return { kind: 'set', name: first.slice(1), value: second }
  }
  if (!flags.includes(flag)) throw configError(`invalid parameter "${flag}"`, at)
  try {
    const ignoresCase = first.startsWith('(?i)')
    return {
      kind: 'rewrite',
      pattern: new RegExp(ignoresCase ? first.slice(4) : first, ignoresCase ? 'i' : ''),
      to: second,
      flag
    }
  } catch {
    throw configError(`the regular expression "${first}" cannot be read`, at)
  }
}

/** Applies the rules, and modifies `context` in place. */
export function applyRewriteRules(rules: readonly RewriteRule[], context: RequestContext): RewriteResult {
  let isChanged = false
  for (const rule of rules) {
    if (rule.kind === 'set') {
      context.variables.set(rule.name, expandVariables(rule.value, context))
      continue
    }
    const match = rule.pattern.exec(context.uri)
    if (match === null) continue
    const text = expandVariables(rule.to, context, match.slice(1))
    const query = context.request.path.split('?')[1]
    const target = text.endsWith('?')
      ? text.slice(0, -1)
      : query === undefined
        ? text
        : `${text}${text.includes('?') ? '&' : '?'}${query}`
    const isAbsoluteUrl = /^https?:\/\//.test(text)
    if (isAbsoluteUrl || rule.flag === 'redirect' || rule.flag === 'permanent')
      return { kind: 'redirect', code: rule.flag === 'permanent' ? 301 : 302, to: target }
    context.uri = normalizeRequestPath(target) ?? context.uri
    context.request = { ...context.request, path: target }
    context.isRewritten = true
    isChanged = true
    if (rule.flag !== '') return { kind: rule.flag === 'break' ? 'stay' : 'again' }
  }
  return isChanged ? { kind: 'again' } : undefined
}
