// Implements the `rewrite` and `set` directives, which are applied in order before a request is handled.

import { requestPath } from '../web/request-path.js'
import { type Directive, emergency } from './syntax.js'
import { expand, type Visit } from './variables.js'

export type Change =
  | { readonly kind: 'set'; readonly name: string; readonly value: string }
  | { readonly kind: 'rewrite'; readonly pattern: RegExp; readonly to: string; readonly flag: string }

/** The result is undefined if the URI is unchanged. 'again' means that the location must be matched again. */
export type Changed =
  | { readonly kind: 'again' | 'stay' }
  | { readonly kind: 'redirect'; readonly code: number; readonly to: string }
  | undefined

const flags = ['', 'last', 'break', 'redirect', 'permanent']

export function changeOf({ name, args, at }: Directive): Change | undefined {
  if (name !== 'set' && name !== 'rewrite') return undefined
  const [first = '', second = '', flag = ''] = args
  if (args.length < 2 || args.length > (name === 'set' ? 2 : 3)) throw emergency(`invalid number of arguments in "${name}" directive`, at)
  if (name === 'set') {
    if (!first.startsWith('$')) throw emergency(`invalid variable name "${first}"`, at)
    return { kind: 'set', name: first.slice(1), value: second }
  }
  if (!flags.includes(flag)) throw emergency(`invalid parameter "${flag}"`, at)
  try {
    const ignoresCase = first.startsWith('(?i)')
    return { kind: 'rewrite', pattern: new RegExp(ignoresCase ? first.slice(4) : first, ignoresCase ? 'i' : ''), to: second, flag }
  } catch {
    throw emergency(`the regular expression "${first}" cannot be read`, at)
  }
}

/** Applies the rules, and modifies `visit` in place. */
export function change(changes: readonly Change[], visit: Visit): Changed {
  let isChanged = false
  for (const one of changes) {
    if (one.kind === 'set') {
      visit.own.set(one.name, expand(one.value, visit))
      continue
    }
    const match = one.pattern.exec(visit.uri)
    if (match === null) continue
    const text = expand(one.to, visit, match.slice(1))
    const query = visit.request.path.split('?')[1]
    const whole = text.endsWith('?') ? text.slice(0, -1) : query === undefined ? text : `${text}${text.includes('?') ? '&' : '?'}${query}`
    const isElsewhere = /^https?:\/\//.test(text)
    if (isElsewhere || one.flag === 'redirect' || one.flag === 'permanent')
      return { kind: 'redirect', code: one.flag === 'permanent' ? 301 : 302, to: whole }
    visit.uri = requestPath(whole) ?? visit.uri
    visit.request = { ...visit.request, path: whole }
    visit.isRewritten = true
    isChanged = true
    if (one.flag !== '') return { kind: one.flag === 'break' ? 'stay' : 'again' }
  }
  return isChanged ? { kind: 'again' } : undefined
}
