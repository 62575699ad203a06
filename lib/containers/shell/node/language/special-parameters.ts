// The parameters that the shell computes rather than stores, such as `$?`, `$$` and `$RANDOM`.

import type { Interpreter } from './interpreter.js'

/** Maps the single-letter options of `set` to their long names. */
export const optionLetters: Readonly<Record<string, string>> = {
  a: 'allexport',
  e: 'errexit',
  f: 'noglob',
  h: 'hashall',
  m: 'monitor',
  n: 'noexec',
  u: 'nounset',
  v: 'verbose',
  x: 'xtrace',
  C: 'noclobber',
  E: 'errtrace',
  T: 'functrace'
}

export const specialParameterValue = (shell: Interpreter, name: string): string | undefined =>
  (sharedParameters.get(name) ?? (shell.dialect === 'bash' ? bashParameters.get(name) : undefined))?.(shell)?.toString()

type ParameterGetters = ReadonlyMap<string, (shell: Interpreter) => string | number | undefined>

const sharedParameters: ParameterGetters = new Map(
  Object.entries({
    '?': ({ status }: Interpreter) => status,
    '#': ({ args }: Interpreter) => args.length,
    $: ({ pid }: Interpreter) => pid,
    '!': ({ jobs }: Interpreter) => jobs.lastPid,
    '-': ({ options, isInteractive }: Interpreter) =>
      Object.keys(optionLetters)
        .filter(letter => options.has(optionLetters[letter] as string))
        .join('') + (isInteractive ? 'i' : ''),
    LINENO: ({ line }: Interpreter) => line,
    RANDOM: () => Math.floor(Math.random() * 32_768),
    EPOCHSECONDS: ({ process }: Interpreter) => Math.floor(process.host.clusterMs() / 1000),
    EPOCHREALTIME: ({ process }: Interpreter) => (process.host.clusterMs() / 1000).toFixed(6)
  })
)

const bashParameters: ParameterGetters = new Map(
  Object.entries({
    SECONDS: ({ process, startedMs }: Interpreter) => Math.floor((process.host.clusterMs() - startedMs) / 1000),
    SRANDOM: () => Math.floor(Math.random() * 2 ** 32),
    BASHPID: ({ process }: Interpreter) => process.pid,
    BASH_COMMAND: ({ command }: Interpreter) => command
  })
)
