// An error in YAML text, with its line number.
//
// `message` has the actual line, for users who edit a file. The API server responds with `upstreamMessage` instead,
// because each stage of go-yaml v2 numbers lines differently (decode.go).

export class YamlError extends Error {
  readonly upstreamMessage: string

  /** An `upstreamLine` of 0 means that go-yaml names no line, as for invalid characters and values. */
  constructor(line: number, reason: string, upstreamLine = 0) {
    super(`yaml: line ${line}: ${reason}`)
    this.upstreamMessage = upstreamLine === 0 ? `yaml: ${reason}` : `yaml: line ${upstreamLine}: ${reason}`
  }

  /** go-yaml's scanner names the line that it has reached, unless that is the first. */
  static fromScanner(line: number, reason: string, reachedLine = line): YamlError {
    return new YamlError(line, reason, reachedLine === 1 ? 0 : reachedLine)
  }

  /** go-yaml's parser counts lines from 0. */
  static fromParser(line: number, reason: string): YamlError {
    return new YamlError(line, reason, line - 1)
  }
}
