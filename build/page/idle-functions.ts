// Idle functions: of a module that is needed, the functions that are not. They move to a module of their own, which has the rest from the first.
//
// Guarantee: there is one of everything: what moves finds the classes and the state of its module, and who calls it finds the same function.

import { readFileSync } from 'node:fs'

export interface Divided {
  /** Without them: who calls one asks `whole().NAME`. */
  readonly rest: string
  readonly moved: string
}

const lengthMin = 250 // What is shorter costs as much as the way to it.
const declared = /^(?:export )?(?:(?:function\*? ?|class )(\w+)|(?:const|let) (\w+) =)/gm
const beginning = /(?:^|\n)(?:export )?(?:const (\w+) = )?$/

/** `idle`: where functions begin and end. Undefined: nothing is worth it. */
export function divide(path: string, idle: readonly (readonly [number, number])[], whole: string, name: string): Divided | undefined {
  const text = readFileSync(path, 'utf8')
  if (/^(?:export )?(?:const|let) [[{]/m.test(text)) return undefined // Names that are hard to find.
  const moved = new Map<string, string>()
  let rest = ''
  let done = 0
  for (const [from, to] of [...idle].sort(([a], [b]) => a - b)) {
    const before = beginning.exec(text.slice(Math.max(0, from - 200), from))
    if (before === null || from < done || to - from < lengthMin) continue
    const own = text.slice(from, to)
    const called = before[1] ?? /^function\*? ?(\w+)/.exec(own)?.[1]
    if (called === undefined || (before[1] === undefined) !== own.startsWith('function') || own.startsWith('class')) continue
    // From its second call on it is the function itself.
    const call = `(${called} = whole().${name}.${called})(...all)`
    const head = text.slice(done, from).replace(/\bconst (?=\w+ = $)/, 'let ')
    rest += head + (before[1] === undefined ? `function ${called}(...all) { return ${call} }` : `(...all) => ${call}`)
    done = to
    moved.set(called, before[1] === undefined ? `export ${own}` : `export const ${called} = ${own}`)
  }
  if (moved.size === 0) return undefined
  rest += text.slice(done)
  const names = [...text.matchAll(declared)].map(([line, first, second]) => ({
    name: first ?? second ?? '',
    isOut: line.startsWith('export')
  }))
  const inner = names.filter(({ name, isOut }) => !isOut && !moved.has(name)).map(one => one.name)
  const others = names.filter(({ name }) => !moved.has(name)).map(one => one.name)
  const imports = text.match(/^import [^;]*;$/gm) ?? []
  return {
    rest: `${rest}\nconst whole = () => import('${whole}')\nexport { ${inner.join(', ')} }\n`,
    moved: [...imports, `import { ${others.join(', ')} } from '${path}'`, ...moved.values()].join('\n')
  }
}
