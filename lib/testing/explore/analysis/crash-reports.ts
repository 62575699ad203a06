// Reads crashes from an operator's output. Many crashes have the same message, so the function in the stack trace
// identifies the cause.

export interface CrashReport {
  readonly message: string
  readonly functionName: string | undefined
}

/** Matches the panics of Go, controller-runtime, client-go and Rust. */
const panicPattern = /^(?:panic|fatal error): .*|Observed a panic.*|^thread '[^']*' .*panicked at .*/gm
/** Matches uncaught exceptions in Python, Node and Java. */
const exceptionPattern = /^(?:Exception in thread "[^"]*" )?[\w.]*(?:Error|Exception)\b.*/gm

export function findPanics(log: string): CrashReport[] {
  const matches = [...log.matchAll(panicPattern)]
  const reports = matches.map(({ 0: line, index }, at) => {
    // The other fields of a structured log line vary between runs.
    const field = /\bpanic"?[:=] ?"([^"]+)/.exec(line)?.[1]
    const functionName =
      /panicked at (\S+\.rs)/.exec(line)?.[1] ?? panickingFunctionOf(log.slice(index, matches[at + 1]?.index))
    return { message: field ? `panic: ${field}` : line, functionName }
  })
  // A framework may log the same panic a second time, without its stack.
  const withStack = reports.filter(({ functionName }) => functionName !== undefined)
  return withStack.length > 0 ? withStack : reports.slice(0, 1)
}

/** Handlers that recover and panic again are above the cause, and Go's standard library is not at fault. */
function panickingFunctionOf(text: string): string | undefined {
  const [, stack = ''] = text
    .replaceAll('\\n', '\n')
    .replaceAll('\\t', '\t')
    .split(/\bgoroutine \d+.*\n/)
  const frames = [...stack.matchAll(/^\t?(\S+)\(.*\n\t/gm)].map(([, name = '']) => name)
  const callers = frames.slice(frames.lastIndexOf('panic') + 1)
  return callers.find(name => !/^(runtime|internal|reflect|sync|log)[./]/.test(name))
}

export function findUncaughtException(output: string): CrashReport | undefined {
  const match = [...output.matchAll(exceptionPattern)].at(-1)
  if (match === undefined) return undefined
  const inPython = [...output.slice(0, match.index).matchAll(/^ +File "(?!.*\/lib\/python).*, in (\S+)/gm)].at(-1)
  const inNodeOrJava = /^\s+at (?:async |new )?([\w$.<>]+) ?\((?!node:|.*node_modules)/m.exec(output.slice(match.index))
  return { message: match[0], functionName: (inPython ?? inNodeOrJava)?.[1] }
}
