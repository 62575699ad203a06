// Jumps: the ways in which a script leaves what it is doing. They are thrown, and caught by the loop, function or shell that they leave.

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

/** Ctrl-C at a prompt's command. */
export class Interrupt {}

/** An error that ends a script. With `endsLine`, bash gives up only the line of commands that it is in. */
export class ScriptError extends Error {
  readonly endsLine: boolean

  constructor(message: string, endsLine = false) {
    super(message)
    this.endsLine = endsLine
  }
}
