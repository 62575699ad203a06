// Parses the command line of etcd and kube-apiserver as envtest writes it: `--name=value`, `--name value`, `-name value`, and
// switches without a value (docs/reference/envtest.md).
// Every flag takes effect, is listed as having no effect, or is rejected.

/**
 * A `text` flag needs a value, and a `switch` may have one after `=`. `idle` and `idle switch` flags are parsed in the
 * same two ways, but are ignored.
 */
export type FlagForm = 'text' | 'switch' | 'idle' | 'idle switch'
export type FlagForms = Readonly<Record<string, FlagForm>>

export interface Flags {
  readonly values: ReadonlyMap<string, readonly string[]>
  readonly idle: readonly string[]
}

export function parseFlags(forms: FlagForms, words: readonly string[]): Flags {
  const values = new Map<string, string[]>()
  const idle: string[] = []
  for (let index = 0; index < words.length; index++) {
    const word = words[index] as string
    if (word === '') continue // The argument templates of older envtest callers can expand to empty arguments.
    const { name = '', value } = /^--?(?<name>[\w-]+)(?:=(?<value>.*))?$/s.exec(word)?.groups ?? {}
    const form = Object.hasOwn(forms, name) ? forms[name] : undefined
    if (form === undefined) throw new Error(`${word.split('=')[0]} is not supported by this stand-in; --help lists the supported flags`)
    const given = value ?? (form.endsWith('switch') ? 'true' : words[++index])
    if (given === undefined) throw new Error(`--${name} needs a value`)
    if (form.startsWith('idle')) idle.push(name)
    values.set(name, [...(values.get(name) ?? []), given])
  }
  return { values, idle }
}

export const last = ({ values }: Flags, name: string): string | undefined => values.get(name)?.at(-1)

export const listed = ({ values }: Flags, name: string): readonly string[] =>
  (values.get(name) ?? []).flatMap(value => value.split(',')).filter(value => value !== '')

export const usage = (program: string, forms: FlagForms): string =>
  [
    `${program}: kabuki's stand-in, for envtest`,
    '',
    ...Object.keys(forms)
      .sort()
      .map(name => `      --${name}${forms[name]?.startsWith('idle') ? '  (has no effect)' : ''}`),
    ''
  ].join('\n')
