// Flags: the command line of etcd and kube-apiserver, as envtest and its kin write it: `--name=value`, `--name value`, `-name value`, and
// switches without a value (docs/reference/envtest.md).
//
// Guarantee: a flag counts, or changes nothing here and is told of, or is refused. None is taken and forgotten.

/** `text`: has a value. `switch`: may have one, after `=`. `idle…`: the same, and whatever it says makes no difference here. */
export type FlagForm = 'text' | 'switch' | 'idle' | 'idle switch'
export type FlagForms = Readonly<Record<string, FlagForm>>

export interface Flags {
  /** All values a flag was given, in their order. */
  readonly values: ReadonlyMap<string, readonly string[]>
  /** Those without effect. */
  readonly idle: readonly string[]
}

/** Throws an Error that says what is wrong. */
export function parseFlags(forms: FlagForms, words: readonly string[]): Flags {
  const values = new Map<string, string[]>()
  const idle: string[] = []
  for (let index = 0; index < words.length; index++) {
    const word = words[index] as string
    if (word === '') continue // Templates of old callers leave some.
    const { name = '', value } = /^--?(?<name>[\w-]+)(?:=(?<value>.*))?$/s.exec(word)?.groups ?? {}
    const form = Object.hasOwn(forms, name) ? forms[name] : undefined
    if (form === undefined) throw new Error(`${word.split('=')[0]} is not among the flags that this stand-in knows; --help lists them`)
    const given = value ?? (form.endsWith('switch') ? 'true' : words[++index])
    if (given === undefined) throw new Error(`--${name} needs a value`)
    if (form.startsWith('idle')) idle.push(name)
    values.set(name, [...(values.get(name) ?? []), given])
  }
  return { values, idle }
}

export const last = ({ values }: Flags, name: string): string | undefined => values.get(name)?.at(-1)

/** Of a flag that may be given several times, and lists with commas between. */
export const listed = ({ values }: Flags, name: string): readonly string[] =>
  (values.get(name) ?? []).flatMap(value => value.split(',')).filter(value => value !== '')

export const usage = (program: string, forms: FlagForms): string =>
  [
    `${program}: kabuki's stand-in, for envtest`,
    '',
    ...Object.keys(forms)
      .sort()
      .map(name => `      --${name}${forms[name]?.startsWith('idle') ? '  (changes nothing here)' : ''}`),
    ''
  ].join('\n')
