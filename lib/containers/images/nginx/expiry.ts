// Implements the `expires` directive, which sets the Expires and Cache-Control response headers.

import { configError, type Directive } from './config-parser.js'

export type Expiry = 'off' | 'epoch' | 'max' | number // A number is a duration in seconds.

const unitSeconds: Readonly<Record<string, number>> = {
  '': 1,
  s: 1,
  m: 60,
  h: 3600,
  d: 86_400,
  w: 604_800,
  M: 2_592_000,
  y: 31_536_000
}
const tenYears = 315_360_000
const days = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat']
const months = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec']

export function parseExpiry({ args, at }: Directive): Expiry {
  const [text = ''] = args
  if (text === 'off' || text === 'epoch' || text === 'max') return text
  const [, sign, number, unit = ''] = /^(-?)(\d+)([smhdwMy]?)$/.exec(text) ?? []
  if (number === undefined || args.length !== 1) throw configError(`invalid value in "expires" directive`, at)
  return Number(number) * (unitSeconds[unit] ?? 1) * (sign === '-' ? -1 : 1)
}

/** `formatTime` must format a time like `2027-01-15T08:00:00Z`. */
export function expiryHeaders(
  expiry: Expiry,
  nowMs: number,
  formatTime: (ms: number) => string
): Readonly<Record<string, string>> {
  if (expiry === 'off') return {}
  if (expiry === 'epoch') return { expires: 'Thu, 01 Jan 1970 00:00:01 GMT', 'cache-control': 'no-cache' }
  if (expiry === 'max') return { expires: 'Thu, 31 Dec 2037 23:55:55 GMT', 'cache-control': `max-age=${tenYears}` }
  const atMs = nowMs + expiry * 1000
  const [, year, month, day, time] = /^(\d+)-(\d+)-(\d+)T([\d:]+)/.exec(formatTime(atMs)) ?? []
  const weekday = days[(Math.floor(atMs / 86_400_000) + 4) % 7]
  const cache = expiry < 0 ? 'no-cache' : `max-age=${expiry}`
  return { expires: `${weekday}, ${day} ${months[Number(month) - 1]} ${year} ${time} GMT`, 'cache-control': cache }
}
