// Formats times and sorts names the same way in all views.

const secondUs = 1_000_000

const clockFormatUsMin = 600 * secondUs
const dayUs = 86_400 * secondUs

/**
 * Formats a trace time as `4.006 s`, or as `12:34.006` after ten minutes. A shorter `spanUs` gives more decimal places.
 *
 * If `originUs` is set, the result is a time of day such as `14:03:07.250`. `originUs` is the local time at trace time
 * 0, in microseconds since a midnight.
 */
export function formatMoment(us: number, spanUs = secondUs, originUs?: number): string {
  const digits = spanUs < 20_000 ? 6 : spanUs < 20 * secondUs ? 3 : 1
  return formatClock(us, digits, originUs) + unitOf(us, originUs)
}

/** Formats a time that is only known to the second, in the same way. */
export const formatSecond = (us: number, originUs?: number): string =>
  formatClock(us, 0, originUs) + unitOf(us, originUs)

const unitOf = (us: number, originUs?: number): string => (originUs === undefined && us < clockFormatUsMin ? ' s' : '')

/** Formats a trace time without a unit, as `4.006`, as `12:34.006` after ten minutes, or as the time of day. */
export function formatClock(us: number, digits: number, originUs?: number): string {
  const seconds = Number(((originUs === undefined ? us : (us + originUs) % dayUs) / secondUs).toFixed(digits))
  if (originUs === undefined && us < clockFormatUsMin) return seconds.toFixed(digits)
  const minutes = Math.floor(seconds / 60)
  const hours = Math.floor(minutes / 60)
  const secondsText = (seconds % 60).toFixed(digits).padStart(digits === 0 ? 2 : digits + 3, '0')
  if (originUs !== undefined) return `${twoDigits(hours % 24)}:${twoDigits(minutes % 60)}:${secondsText}`
  return hours === 0 ? `${minutes}:${secondsText}` : `${hours}:${twoDigits(minutes % 60)}:${secondsText}`
}

const twoDigits = (value: number): string => String(value).padStart(2, '0')

const numberSuffixPattern = /^(.*?)(\d*)$/

/** Compares numeric suffixes by value, so that `worker-2` sorts before `worker-10`. */
export function compareNatural(a: string, b: string): number {
  const [, nameA = '', numberA = ''] = numberSuffixPattern.exec(a) ?? []
  const [, nameB = '', numberB = ''] = numberSuffixPattern.exec(b) ?? []
  if (nameA !== nameB) return nameA < nameB ? -1 : 1
  return Number(numberA) - Number(numberB)
}

/** Formats a number with thousands separators, such as `12,345`. */
export const formatThousands = (value: number): string => String(Math.round(value)).replace(/\B(?=(?:\d{3})+$)/g, ',')

/** A count of recorded things is only a lower bound if the record has a gap. */
export function formatRecordedCount(count: number, noun: string, isExact: boolean): string {
  const text = `${formatThousands(count)} ${count === 1 ? noun : `${noun}s`}`
  return isExact ? text : `at least ${text}`
}
