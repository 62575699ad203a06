// Parses the authentication challenges in a WWW-Authenticate header (RFC 9110 §11.6.1).

export interface Challenge {
  /** The scheme and the parameter names are in lower case. */
  readonly scheme: string
  readonly parameters: Map<string, string>
}

export function challengesOf(header: string): readonly Challenge[] {
  const challenges: Challenge[] = []
  for (const [, word = '', quoted, plain] of header.matchAll(/([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g)) {
    const value = quoted?.replace(/\\(.)/g, '$1') ?? plain
    if (value === undefined) challenges.push({ scheme: word.toLowerCase(), parameters: new Map() })
    else challenges.at(-1)?.parameters.set(word.toLowerCase(), value)
  }
  return challenges
}
