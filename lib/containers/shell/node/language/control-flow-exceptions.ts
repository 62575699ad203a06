// The exceptions that implement a script's control flow. Each is caught by the loop, function or shell that it exits.

export class ExitJump {
  readonly code: number

  constructor(code: number) {
    this.code = code
  }
}

export class ReturnJump {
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

/** An error that aborts a script. If `abortsLineOnly` is set, bash aborts only the current command line. */
export class ScriptError extends Error {
  readonly abortsLineOnly: boolean

  constructor(message: string, abortsLineOnly = false) {
    super(message)
    this.abortsLineOnly = abortsLineOnly
  }
}
