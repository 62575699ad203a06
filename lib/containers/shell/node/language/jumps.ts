// The exceptions that implement a script's control flow. Each is caught by the loop, function or shell that it exits.

export class Exit {
  readonly code: number

  constructor(code: number) {
    this.code = code
  }
}

export class Return {
  readonly code: number

  constructor(code: number) {
    this.code = code
  }
}

export class LoopJump {
  readonly kind: 'break' | 'continue'
  levels: number

  constructor(kind: 'break' | 'continue', levels: number) {
    this.kind = kind
    this.levels = levels
  }
}

/** Thrown when Ctrl-C interrupts a command in an interactive shell. */
export class Interrupt {}

/** An error that aborts a script. If `endsLine` is set, bash aborts only the current command line. */
export class ScriptError extends Error {
  readonly endsLine: boolean

  constructor(message: string, endsLine = false) {
    super(message)
    this.endsLine = endsLine
  }
}
