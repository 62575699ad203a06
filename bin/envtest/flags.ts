// Parses the command line of etcd and kube-apiserver as envtest writes it: `--name=value`, `--name value`,
// `-name value`, and switches without a value (docs/reference/envtest.md).
// Every flag takes effect, is listed as having no effect, or is rejected.

/**
 * A `text` flag needs a value, and a `switch` may have one after `=`. The kinds `idle` and `idle switch` are parsed
 * like `text` and `switch`, but have no effect.
 */
export type FlagKind = 'text' | 'switch' | 'idle' | 'idle switch'
export type FlagKinds = Readonly<Record<string, FlagKind>>

export interface ParsedFlags {
  readonly values: ReadonlyMap<string, readonly string[]>
  readonly ignored: readonly string[]
}

export function parseFlags(kinds: FlagKinds, args: readonly string[]): ParsedFlags {
  const values = new Map<string, string[]>()
  const ignored: string[] = []
  for (let index = 0; index < args.length; index++) {
    const arg = args[index] as string
    if (arg === '') continue // The argument templates of older envtest callers can expand to empty arguments.
    const { name = '', value } = /^--?(?<name>[\w-]+)(?:=(?<value>.*))?$/s.exec(arg)?.groups ?? {}
    const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined
    if (kind === undefined)
      throw new Error(`${arg.split('=')[0]} is not supported by this stand-in; --help lists the supported flags`)
    const flagValue = value ?? (kind.endsWith('switch') ? 'true' : args[++index])
    if (flagValue === undefined) throw new Error(`--${name} needs a value`)
    if (kind.startsWith('idle')) ignored.push(name)
    values.getOrInsert(name, []).push(flagValue)
  }
  return { values, ignored }
}

export const lastValue = ({ values }: ParsedFlags, name: string): string | undefined => values.get(name)?.at(-1)

export const listValues = ({ values }: ParsedFlags, name: string): readonly string[] =>
  (values.get(name) ?? []).flatMap(value => value.split(',')).filter(value => value !== '')

export const formatUsage = (program: string, kinds: FlagKinds): string =>
  [
    `${program}: kabuki's stand-in, for envtest`,
    '',
    ...Object.keys(kinds)
      .sort()
      .map(name => `      --${name}${kinds[name]?.startsWith('idle') ? '  (has no effect)' : ''}`),
    ''
  ].join('\n')
