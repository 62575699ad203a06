// Translates one user file into a function body. Sucrase strips the types and converts the file to CommonJS. Acorn then
// finds its imports, its variables, and the positions at which to insert probes. Probes are calls that count steps, so
// that an endless turn can be stopped in any thread without a clock.

import { type AnyNode, type Program, parse } from 'acorn'
import { transform } from 'sucrase'

export const probesName = '__kabuki'

export interface TranslatedFile {
  readonly code: string
  readonly imports: readonly { readonly name: string; readonly line: number }[]
  /** The names of the file's top-level variables. */
  readonly variables: readonly string[]
}

export class SourceError extends Error {
  /** This is 0 if the error applies to the whole file. */
  readonly line: number

  constructor(line: number, message: string) {
    super(message)
    this.line = line
  }
}

export function translate(source: string, extension: string): TranslatedFile {
  const { code, program } = transformAndParse(
    extension === '.json' ? `module.exports = ${source}` : source.replace(/^#!.*/, ''),
    extension.endsWith('ts')
  )
  const imports: { name: string; line: number }[] = []
  const insertions: (readonly [number, string])[] = []
  const visit = (node: AnyNode, isInFunction: boolean): void => {
    const line = node.loc?.start.line ?? 0
    const problem = findUnsupportedSyntax(node, isInFunction)
    if (problem !== undefined) throw new SourceError(line, problem)
    if (node.type === 'CallExpression' && node.callee.type === 'Identifier' && node.callee.name === 'require') {
      const [name] = node.arguments
      if (name?.type !== 'Literal' || typeof name.value !== 'string')
        throw new SourceError(line, 'require needs a string literal')
      imports.push({ name: name.value, line })
    }
    insertions.push(...probesFor(node))
    for (const child of Object.values(node).flat())
      if (typeof child?.type === 'string') visit(child, isInFunction || 'params' in node)
  }
  visit(program, false)
  insertions.sort(([a], [b]) => a - b)
  const pieces = insertions.map(([at, text], index) => code.slice(insertions[index - 1]?.[0] ?? 0, at) + text)
  return {
    code: pieces.join('') + code.slice(insertions.at(-1)?.[0] ?? 0),
    imports,
    variables: program.body.flatMap(declaredNames)
  }
}

function transformAndParse(
  source: string,
  isTypeScript: boolean
): { readonly code: string; readonly program: Program } {
  try {
    const transforms = isTypeScript ? (['typescript', 'imports'] as const) : (['imports'] as const)
    const { code } = transform(source, {
      transforms: [...transforms],
      disableESTransforms: true,
      preserveDynamicImport: true
    })
    return { code, program: parse(code, { ecmaVersion: 2024, sourceType: 'module', locations: true }) }
  } catch (error) {
    const { message, loc } = error as Error & { readonly loc?: { readonly line: number } }
    throw new SourceError(loc?.line ?? 0, `syntax error: ${message.replace(/ \(\d+:\d+\)$/, '')}`)
  }
}

function findUnsupportedSyntax(node: AnyNode, isInFunction: boolean): string | undefined {
  if (node.type === 'ImportExpression')
    return 'import(…) returns a promise, which actors cannot wait for: import it at the top'
  if (node.type === 'MetaProperty' && node.meta.name === 'import')
    return 'import.meta is not available: this file also runs in a browser'
  const isAwait = node.type === 'AwaitExpression' || (node.type === 'ForOfStatement' && node.await)
  return isAwait && !isInFunction ? 'await cannot be used: actors wait in flows, with yield*' : undefined
}

/** Returns the probe code to insert for a syntax node, as pairs of offset and text. */
function probesFor(node: AnyNode): (readonly [number, string])[] {
  switch (node.type) {
    case 'ForStatement':
    case 'ForInStatement':
    case 'ForOfStatement':
    case 'WhileStatement':
    case 'DoWhileStatement':
      return [
        [node.body.start, `{${probesName}.step();`],
        [node.body.end, '}']
      ]
    case 'FunctionDeclaration':
    case 'FunctionExpression':
    case 'ArrowFunctionExpression': {
      const probe = `${probesName}.${node.async ? 'promise' : 'step'}()`
      return [
        node.body.type === 'BlockStatement'
          ? [node.body.start + 1, `if (${probe}) return;`]
          : [node.body.start, `${probe} ? 0 : `]
      ]
    }
    default:
      return []
  }
}

function declaredNames(node: AnyNode | null | undefined): string[] {
  switch (node?.type) {
    case 'VariableDeclaration':
      return node.declarations.flatMap(({ id }) => declaredNames(id))
    case 'ClassDeclaration':
      return declaredNames(node.id)
    case 'Identifier':
      return [node.name]
    case 'ObjectPattern':
      return node.properties.flatMap(property =>
        declaredNames(property.type === 'Property' ? property.value : property)
      )
    case 'ArrayPattern':
      return node.elements.flatMap(declaredNames)
    case 'AssignmentPattern':
      return declaredNames(node.left)
    case 'RestElement':
      return declaredNames(node.argument)
    default:
      return []
  }
}
