// Matches names against glob patterns, in which `*` matches any number of characters and `?` matches one.

/** `*` and `?` do not match a slash. */
export function matchesGlob(glob: string, name: string): boolean {
  const [patterns, segments] = [glob.split('/'), name.split('/')]
  return (
    patterns.length === segments.length &&
    patterns.every((pattern, at) => matchesSegment(pattern, segments[at] as string))
  )
}

/** Backtracks only to the last `*`. A regular expression would be extremely slow for a pattern with many of them. */
function matchesSegment(pattern: string, text: string): boolean {
  let [inPattern, inText, star, afterStar] = [0, 0, -1, 0]
  while (inText < text.length) {
    if (pattern[inPattern] === '*') [star, afterStar] = [inPattern++, inText]
    else if (pattern[inPattern] === '?' || pattern[inPattern] === text[inText])
      [inPattern, inText] = [inPattern + 1, inText + 1]
    else if (star < 0) return false
    else [inPattern, inText] = [star + 1, ++afterStar]
  }
  return /^\**$/.test(pattern.slice(inPattern))
}
