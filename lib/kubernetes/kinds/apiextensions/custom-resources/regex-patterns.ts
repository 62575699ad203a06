// Evaluates the `pattern` keyword with Go's regular expression semantics. Patterns come from users, so matching must
// take linear time for any pattern.

import { compileRegex, RegexCache } from '../../../cel/index.js'

const regexCache = new RegexCache(32 << 20)

/**
 * Returns Go's error message if the pattern is invalid. The compiled pattern is not cached, because a CRD may have
 * thousands of patterns and no objects.
 */
export function validatePattern(text: string): string | undefined {
  const program = compileRegex(text)
  return typeof program === 'string' ? program : undefined
}

/**
 * Returns whether the pattern matches anywhere in the text. An invalid pattern matches everything, since CRD validation
 * already rejects it.
 */
export function matchesPattern(text: string, pattern: string): boolean {
  const program = regexCache.get(pattern)
  return typeof program === 'string' || program.test(text)
}
