// Parses the authentication challenges in a WWW-Authenticate header (RFC 9110 §11.6.1).

export interface AuthChallenge {
  /** The scheme and the parameter names are in lower case. */
  readonly scheme: string
  readonly parameters: Map<string, string>
}

export function parseChallenges(header: string): readonly AuthChallenge[] {
  const challenges: AuthChallenge[] = []
  for (const [, name = '', quoted, plain] of header.matchAll(
    /([\w-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g
  )) {
    const value = quoted?.replace(/\\(.)/g, '$1') ?? plain
    if (value === undefined) challenges.push({ scheme: name.toLowerCase(), parameters: new Map() })
    else challenges.at(-1)?.parameters.set(name.toLowerCase(), value)
  }
  return challenges
}
