// The format of a compiled user file: one ES module, written by node/compile.ts, that includes the file's relative
// imports. It imports nothing, so the same text runs in the simulator, on threads and in a browser.

/**
 * The name of the compiled module in stack frames. It is the module's `sourceURL`, and the file name under which it
 * must be served to a browser.
 */
export const compiledModuleName = 'kabuki-system.js'

export const entryPointName = 'kabuki/actors'

/** The hooks that the compiler inserts into the user's code. */
export interface CodeProbes {
  /** Called at every function call and every loop iteration. */
  step(): undefined
  /** Called instead of the body of an async function. */
  promise(): true
}

/** Evaluates a file, like a CommonJS module wrapper. Returns a function that reads the file's top-level variables. */
export type FileBody = (
  module: { exports: unknown },
  exports: unknown,
  require: (name: string) => unknown
) => () => readonly unknown[]

export interface CompiledFile {
  /** The file name that error messages use. */
  readonly name: string
  /** The line of the compiled module at which this file starts. */
  readonly line: number
  /** Maps each relative import to an index into `files`. */
  readonly imports: Readonly<Record<string, number>>
  /** The names of the file's top-level variables. */
  readonly variables: readonly string[]
  readonly bind: (globals: object, probes: CodeProbes) => FileBody
}

export interface CompiledModule {
  /** The first file is the entry file that the user specified. */
  readonly files: readonly [CompiledFile, ...CompiledFile[]]
}

const stackFramePattern = new RegExp(`${compiledModuleName.replace('.', '\\.')}[^\\s:)]*:(\\d+):\\d+`, 'g')

/** Returns the locations in the user's files that appear in a stack trace, as `file:line`, innermost first. */
export function sourceLocationsIn({ files }: CompiledModule, stack: string): string[] {
  return [...stack.matchAll(stackFramePattern)].flatMap(([, text]) => {
    const file = files.findLast(({ line }) => line <= Number(text))
    return file === undefined ? [] : [`${file.name}:${Number(text) - file.line + 1}`]
  })
}
