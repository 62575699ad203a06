// The lint rules for the layout of the code. Each is a function from the sources to a list of problems, and each
// problem says how to fix it.

import {
  type BannedWord,
  banned,
  bannedExceptions,
  bannedNounExceptions,
  bannedNouns,
  type Exception,
  type Folder,
  globalsFile,
  layers,
  layout,
  otherEntryPoints,
  platformLayer,
  spawned
} from './layout.js'
import { type Import, importsOf, type Token, tokenize } from './tokens.js'

export interface Source {
  readonly path: string // The path from the repository's root, with forward slashes, such as `lib/store/raft/log.ts`.
  readonly text: string
  readonly tokens: readonly Token[]
  readonly imports: readonly Import[]
}

export function sourceOf(path: string, text: string): Source {
  const tokens = tokenize(text.replace(/^#!.*/, '')) // Strip the shebang line.
  return { path, text, tokens, imports: importsOf(tokens) }
}

/**
 * Returns the innermost folder in `layout` that contains the file, such as `lib/store/raft` for
 * `lib/store/raft/log.ts`. Otherwise it returns the file's own folder within lib, or its top-level folder.
 */
export function folderOf(path: string): string {
  const parts = path.split('/').slice(0, -1)
  for (let length = parts.length; length > 1; length--) {
    const folder = parts.slice(0, length).join('/')
    if (folder in layout) return folder
  }
  return parts[0] === 'lib' ? parts.join('/') : (parts[0] ?? '')
}

/** Resolves a relative import to a path without an extension, such as `lib/runtime/std/index`. */
export function resolve(path: string, from: string): string {
  const parts = path.split('/').slice(0, -1)
  for (const part of from.split('/')) {
    if (part === '..') parts.pop()
    else if (part !== '.') parts.push(part)
  }
  return parts.join('/').replace(/\.(js|ts|mjs)$/, '')
}

export type Layout = Readonly<Record<string, Folder>>
const allows = (list: readonly string[] | undefined, name: string): boolean =>
  list !== undefined && (list.includes('*') || list.includes(name))
const isRelative = (from: string): boolean => from.startsWith('.')
const isPure = (path: string, table: Layout): boolean =>
  table[folderOf(path)] !== undefined && table[folderOf(path)]?.node !== true

/**
 * Checks the layout table itself. The layers must be in order and every folder may import only earlier ones, which
 * rules out cycles.
 */
export function checkLayoutOrder(table: Layout = layout, order: readonly string[] = layers): string[] {
  const seen = new Set<string>()
  const problems: string[] = []
  let lastLayer = 0
  for (const [name, { imports, types = [] }] of Object.entries(table)) {
    const layer = order.findIndex(
      candidate => name === candidate || (candidate !== 'lib' && name.startsWith(`${candidate}/`))
    )
    if (layer < lastLayer) problems.push(`layout: ${name} is listed outside its layer; move its row, or add the layer`)
    lastLayer = Math.max(layer, lastLayer)
    for (const below of [...imports, ...types]) {
      if (below !== '*' && !seen.has(below))
        problems.push(`layout: ${name} may not import ${below}, which is not listed before it`)
    }
    seen.add(name)
  }
  return problems
}

/** Checks that, within a folder that lists `parts`, each part imports only earlier parts. */
export function checkPartImports(sources: readonly Source[], table: Layout = layout): string[] {
  const problems: string[] = []
  for (const { path, imports } of sources) {
    const folder = folderOf(path)
    const { parts, partsShareTypes } = table[folder] ?? {}
    if (parts === undefined) continue
    const partOf = (file: string): string => file.slice(folder.length + 1).replace(/\/.*|\.tsx?$/, '')
    const rankOf = (part: string): number => (parts.includes(part) ? parts.indexOf(part) : parts.length)
    const ownPart = partOf(path)
    if (!parts.includes(ownPart) && path.startsWith(`${folder}/${ownPart}/`))
      problems.push(`${path}: add ${ownPart} to the parts of ${folder} in test/static/tidy/layout.ts`)
    for (const { from, typeOnly, line } of imports) {
      const target = resolve(path, from)
      if (!isRelative(from) || folderOf(target) !== folder || (typeOnly && partsShareTypes)) continue
      if (rankOf(partOf(target)) > rankOf(ownPart))
        problems.push(
          `${path}:${line} imports ${from}, which is listed after ${ownPart}; move the code to a lower subfolder`
        )
    }
  }
  return problems
}

export function checkFolderImports(sources: readonly Source[], table: Layout = layout): string[] {
  const problems = new Set<string>()
  for (const { path, imports } of sources) {
    const folder = folderOf(path)
    const row = table[folder]
    if (row === undefined) {
      problems.add(`${folder} is not in the layout: add a row for it in test/static/tidy/layout.ts`)
      continue
    }
    for (const { from, typeOnly, line } of imports.filter(({ from }) => isRelative(from))) {
      const target = folderOf(resolve(path, from))
      if (target === folder || allows(row.imports, target) || (typeOnly && allows(row.types, target))) continue
      if (target === platformLayer && row.node) continue
      const why = allows(row.types, target)
        ? `only types from ${target} (write \`import type\`)`
        : `nothing from ${target}`
      problems.add(
        `${path}:${line} imports ${from}: ${folder} may import ${why}; move the code to a lower layer, or consider changing the layout`
      )
    }
  }
  return [...problems]
}

export function checkEntryPointImports(
  sources: readonly Source[],
  entryPoints: typeof otherEntryPoints = otherEntryPoints
): string[] {
  const problems: string[] = []
  for (const { path, imports } of sources) {
    const folder = folderOf(path)
    if (folder === 'test') continue // Tests may import a folder's internal files.
    for (const { from, line } of imports.filter(({ from }) => isRelative(from))) {
      const resolved = resolve(path, from)
      const target = folderOf(resolved)
      if (target === folder) continue
      const files = entryPoints[target]?.files ?? ['index']
      if (files.some(file => resolved === `${target}/${file}`)) continue
      problems.push(
        `${path}:${line} imports ${from}: import the entry point, ${target}/${files[0] ?? '(none)'}.js, and export the name there`
      )
    }
  }
  return problems
}

export function checkEntryPointsExist(
  sources: readonly Source[],
  entryPoints: typeof otherEntryPoints = otherEntryPoints
): string[] {
  const paths = new Set(sources.map(({ path }) => path))
  return [...new Set(sources.map(({ path }) => folderOf(path)))]
    .filter(folder => entryPoints[folder] === undefined && !paths.has(`${folder}/index.ts`))
    .map(
      folder => `${folder} has no entry point: create ${folder}/index.ts and export the folder's public names from it`
    )
}

/**
 * Checks that an actor imports only types, such as protocols, from another actor, unless `spawned` lists that actor as
 * its child.
 */
export function checkActorImports(sources: readonly Source[]): string[] {
  const problems: string[] = []
  for (const { path, imports } of sources) {
    if (folderOf(path) !== 'actors' || path.endsWith('catalog.ts')) continue
    for (const { from, typeOnly, line } of imports) {
      if (!from.startsWith('./') || typeOnly || spawned[path]?.some(name => from === `./${name}.js`)) continue
      problems.push(
        `${path}:${line} imports ${from}: an actor may import only types from another actor, unless it spawns that actor (see spawned in layout.ts); move shared code to lib/`
      )
    }
  }
  return problems
}

const packageOf = (from: string): string =>
  from
    .split('/')
    .slice(0, from.startsWith('@') ? 2 : 1)
    .join('/')

export function checkPackageImports(sources: readonly Source[], table: Layout = layout): string[] {
  const problems: string[] = []
  for (const { path, imports } of sources) {
    const folder = folderOf(path)
    const row = table[folder]
    for (const { from, line } of imports) {
      if (isRelative(from) || row === undefined) continue
      if (from.startsWith('node:')) {
        if (row.node !== true)
          problems.push(`${path}:${line} imports ${from}: ${folder} is pure; put it behind a port in lib/io`)
      } else if (!allows(row.packages, packageOf(from))) {
        problems.push(
          `${path}:${line} imports ${from}: ${folder} may not use this package; if it is needed, add it to the folder's row in the layout`
        )
      }
    }
  }
  return problems
}

export function noBannedWords(
  sources: readonly Source[],
  table: Layout = layout,
  words: readonly BannedWord[] = banned,
  exceptions: readonly Exception[] = bannedExceptions
): string[] {
  const instead = new Map(words.map(({ word, instead }) => [word, instead]))
  const problems: string[] = []
  for (const { path, tokens } of sources) {
    if (!isPure(path, table)) continue
    const excused = exceptions.find(({ file }) => file === path)?.words ?? []
    for (const { word, line } of wordsUsed(tokens)) {
      const advice = instead.get(word)
      if (advice !== undefined && !excused.includes(word))
        problems.push(`${path}:${line} uses ${word}, which pure code may not; use ${advice}`)
    }
  }
  return problems
}

/**
 * Yields the identifiers that may refer to a global, and each member access as `a.b`. Property keys and bare member
 * names are skipped.
 */
function* wordsUsed(tokens: readonly Token[]): Generator<{ word: string; line: number }> {
  const code = tokens.filter(({ kind }) => kind !== 'comment')
  for (let i = 0; i < code.length; i++) {
    const { kind, text, line } = code[i] as Token
    if (kind !== 'word') continue
    const before = code[i - 1]?.text
    if (before === '.' || before === '?.') {
      const owner = code[i - 2]
      if (owner?.kind === 'word') yield { word: `${owner.text}.${text}`, line }
      if (text.startsWith('toLocale') || text === 'localeCompare') yield { word: text, line }
    } else if (code[i + 1]?.text !== ':' || before === '?') yield { word: text, line }
  }
}

/** Checks that pure code has no directives that silence the compiler, and no ambient declarations. */
export function checkNoCompilerOverrides(sources: readonly Source[], table: Layout = layout): string[] {
  const problems: string[] = []
  for (const { path, tokens } of sources) {
    if (path === globalsFile || !isPure(path, table)) continue
    const code = tokens.filter(({ kind }) => kind !== 'comment')
    for (const { kind, text, line } of tokens) {
      if (kind === 'comment' && /^\/\/\/\s*<reference|@ts-(ignore|nocheck|expect-error)/.test(text))
        problems.push(`${path}:${line} has a compiler directive, which pure code may not use; fix the type instead`)
    }
    code.forEach(({ kind, text, line }, i) => {
      if (kind !== 'word' || text !== 'declare' || code[i + 1]?.kind !== 'word') return
      const symbol = code[i + 1]?.text === 'const' && code[i + 4]?.text === 'unique'
      if (!symbol)
        problems.push(
          `${path}:${line} declares a global: declare the host globals that pure code may use in ${globalsFile}`
        )
    })
  }
  return problems
}

/** Reports exceptions that are no longer needed, because they would hide a future violation. */
export function checkExceptionsAreUsed(
  sources: readonly Source[],
  exceptions: readonly Exception[] = bannedExceptions
): string[] {
  const problems: string[] = []
  for (const { file, words } of exceptions) {
    const source = sources.find(({ path }) => path === file)
    if (source === undefined) continue
    const used = new Set([...wordsUsed(source.tokens)].map(({ word }) => word))
    for (const word of words)
      if (!used.has(word)) problems.push(`${file} no longer uses ${word}: remove it from bannedExceptions`)
  }
  return problems
}

export function headerComment(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path }) => ['actors', 'bin', 'build'].includes(folderOf(path)) || path.startsWith('lib/'))
    .filter(({ tokens }) => tokens[0] !== undefined && tokens[0].kind !== 'comment')
    .map(
      ({ path }) =>
        `${path} has no header: begin it with a comment that describes what the file holds and what it guarantees`
    )
}

/** Reports empty strings in `t.match` patterns. They always pass, because `t.match` looks for a substring. */
export function checkNoEmptyStringPatterns(sources: readonly Source[]): string[] {
  const problems: string[] = []
  for (const { path, tokens } of sources) {
    for (const [start, { text }] of tokens.entries()) {
      if (text !== 'match' || tokens[start - 1]?.text !== '.' || tokens[start - 2]?.text !== 't') continue
      let argument = 0
      for (let at = start + 1, depth = 0; at < tokens.length; at++) {
        const { kind, text, line } = tokens[at] as Token
        if (kind === 'string') {
          // Ignore the empty parts of template literals.
          const isWhole = ':,(['.includes(tokens[at - 1]?.text ?? ' ') && ',]})'.includes(tokens[at + 1]?.text ?? ' ')
          if (text === '' && argument === 1 && isWhole)
            problems.push(`${path}:${line}: an empty string pattern matches every string: use /^$/`)
          continue
        }
        if ('([{'.includes(text)) depth++
        else if (text === ',' && depth === 1) argument++
        else if (')]}'.includes(text) && --depth === 0) break
      }
    }
  }
  return problems
}

export function kebabNames(
  sources: readonly Source[],
  nouns = bannedNouns,
  exceptions = bannedNounExceptions
): string[] {
  const problems: string[] = []
  for (const { path } of sources) {
    const parts = path.split('/')
    const name = (parts.pop() as string).replace(/((\.(quick|slow|long|root))*\.test|\.d)?\.tsx?$/, '')
    for (const part of [...parts, name]) {
      if (!/^[a-z0-9]+(-[a-z0-9]+)*$/.test(part)) problems.push(`${path}: ${part} is not kebab-case`)
    }
    if (exceptions.some(exception => exception.name === name)) continue
    const noun = name.split('-').at(-1) as string
    if (nouns.includes(noun)) problems.push(`${path}: ${noun} is too vague; name the file after what it exports`)
  }
  return problems
}

export function noOfComments(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, tokens }) =>
    tokens
      .filter(({ kind, text }) => kind === 'comment' && /^\/[/*]+[\s*]*Of /.test(text))
      .map(({ line }) => `${path}:${line} has a comment that begins with "Of": name its subject, or delete the comment`)
  )
}

const lineWidthMax = 120

/** The formatter leaves comments alone. A directive for the linter cannot be wrapped. */
export function noWideComments(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, text, tokens }) => {
    const lines = text.split('\n')
    return tokens
      .filter(token => token.kind === 'comment' && !token.text.includes('biome-ignore'))
      .flatMap(token => token.text.split('\n').map((_, index) => token.line + index))
      .filter(line => (lines[line - 1]?.length ?? 0) > lineWidthMax)
      .map(line => `${path}:${line} has a comment beyond column ${lineWidthMax}: wrap it`)
  })
}

/** Type imports count too, because no file in a cycle can be understood on its own. */
export function noCycles(sources: readonly Source[], folder: string): string[] {
  const folderSources = sources.filter(({ path }) => path.startsWith(folder))
  const targets = new Map(
    folderSources.map(({ path, imports }) => [path, imports.map(({ from }) => `${resolve(path, from)}.ts`)])
  )
  return folderSources.flatMap(({ path }) => {
    const reached = new Set(targets.get(path))
    for (const file of reached) for (const next of targets.get(file) ?? []) reached.add(next)
    return reached.has(path)
      ? [`${path} is in an import cycle: give the function an interface with only what it needs`]
      : []
  })
}
