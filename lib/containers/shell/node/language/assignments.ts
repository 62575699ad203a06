// Expands and performs `name=value` assignments to a variable, an array element or a whole array.

import { expandText, expandWords } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import { type Assignment, assignmentOf, type Word } from './syntax-tree.js'

interface ArrayElement {
  readonly subscript: string | undefined
  readonly value: string
}

export interface ExpandedAssignment {
  readonly name: string
  readonly subscript: string | undefined
  readonly appends: boolean
  readonly value: string | readonly ArrayElement[]
}

/** An argument of a declaration builtin such as `export` or `local`. */
export type DeclarationArg = string | ExpandedAssignment

export async function expandAssignment(
  shell: Interpreter,
  { name, index, appends, value }: Assignment
): Promise<ExpandedAssignment> {
  const subscript = index && (await expandText(shell, index))
  const [first] = value
  if (first?.kind !== 'array')
    return { name, subscript, appends, value: await expandText(shell, expandTildesAfterColons(value)) }
  const elements: ArrayElement[] = []
  for (const word of first.words) {
    const keyed = assignmentOf(word, /^()(\[)/)
    if (keyed === undefined)
      for (const field of await expandWords(shell, [word])) elements.push({ subscript: undefined, value: field })
    else
      elements.push({
        subscript: await expandText(shell, keyed.index ?? []),
        value: await expandText(shell, keyed.value)
      })
  }
  return { name, subscript, appends, value: elements }
}

/** In an assignment, a tilde after a colon also expands to the home directory, as in `PATH=$PATH:~/bin`. */
const expandTildesAfterColons = (word: Word): Word =>
  word.flatMap((part): Word => {
    if (part.kind !== 'text' || part.isQuoted || !part.text.includes(':~/')) return [part]
    const pieces = part.text.split(/(?<=:)~(?=\/)/)
    return pieces.flatMap(
      (text, at): Word => [
        ...(at === 0 ? [] : [{ kind: 'parameter', name: 'HOME', isQuoted: true } as const]),
        { ...part, text }
      ]
    )
  })

/** Expands the arguments of a declaration builtin. Arguments that look like assignments are not split into fields. */
export async function expandDeclarationArgs(shell: Interpreter, words: readonly Word[]): Promise<DeclarationArg[]> {
  const declared: DeclarationArg[] = []
  for (const word of words) {
    const assignment = assignmentOf(word)
    if (assignment !== undefined) declared.push(await expandAssignment(shell, assignment))
    else for (const field of await expandWords(shell, [word])) declared.push(field)
  }
  return declared
}

export function assign(shell: Interpreter, { name, subscript, appends, value }: ExpandedAssignment): void {
  if (typeof value === 'string') return shell.assign(name, value, shell.keyOf(name, subscript), appends)
  const variable = shell.variables.writable(name)
  if (!appends) shell.variables.clear(variable)
  if (!/[aA]/.test(variable.flags)) variable.flags += 'a'
  if (variable.flags.includes('A') && value.every(({ subscript }) => subscript === undefined)) {
    for (let at = 0; at < value.length; at += 2) shell.assign(name, value[at + 1]?.value ?? '', value[at]?.value)
    return
  }
  for (const element of value)
    shell.assign(name, element.value, shell.keyOf(name, element.subscript ?? String(variable.nextIndex)))
}
