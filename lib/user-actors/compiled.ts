// The format of a compiled user file: one ES module, written by node/compile.ts, that includes the file's relative imports. It imports
// nothing, so the same text runs in the simulator, on threads and in a browser.

/** What stack frames call that module: its `sourceURL`, and the name under which a page has to serve it. */
export const compiledName = 'kabuki-system.js'

export const doorName = 'kabuki/actors'

/** What the compiler has the code call. */
export interface Probes {
  /** At each call of a function and each round of a loop. */
  step(): undefined
  /** In place of the body of an async function. */
  promise(): true
}

/** Runs a file, as CommonJS does. It answers how to read the variables at its top. */
export type FileBody = (module: { exports: unknown }, exports: unknown, require: (name: string) => unknown) => () => readonly unknown[]

export interface CompiledFile {
  /** As messages name it. */
  readonly name: string
  /** The line of the module at which its first line stands. */
  readonly line: number
  /** Which of the files each relative import means. */
  readonly imports: Readonly<Record<string, number>>
  /** The names of the variables at its top. */
  readonly variables: readonly string[]
  readonly bind: (globals: object, probes: Probes) => FileBody
}

export interface Compiled {
  /** The first is the file that the user named. */
  readonly files: readonly [CompiledFile, ...CompiledFile[]]
}

const frame = new RegExp(`${compiledName.replace('.', '\\.')}[^\\s:)]*:(\\d+):\\d+`, 'g')

/** The places in the user's files that a stack names, as `file:line`, the innermost first. */
export function placesIn({ files }: Compiled, stack: string): string[] {
  return [...stack.matchAll(frame)].flatMap(([, text]) => {
    const file = files.findLast(({ line }) => line <= Number(text))
    return file === undefined ? [] : [`${file.name}:${Number(text) - file.line + 1}`]
  })
}
