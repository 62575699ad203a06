// Implements find(1), with the tests and actions that scripts commonly use. Directory entries are visited in sorted
// order.

import { getOwn } from '../../../../../runtime/std/index.js'
import { baseName, expandEscapes, toByteString } from '../../system/byte-strings.js'
import { spawn } from '../../system/command-lookup.js'
import { ProgramError, unsupported, withErrorContext } from '../../system/errors.js'
import { GlobPattern } from '../../system/glob-patterns.js'
import { type Process, type Program, stringOverheadBytes } from '../../system/process.js'
import { Regex } from '../../system/regex.js'
import { dirName } from './file-operations.js'
import { expandFormat } from './listings.js'
import { applyMode, resolveAccountId, typeLetter } from './permissions.js'
import { type WalkEntry, walkAll } from './walk.js'

type Predicate = (entry: WalkEntry) => boolean | Promise<boolean>

const sizeUnits: Readonly<Record<string, number>> = { '': 512, b: 512, c: 1, k: 1024, M: 2 ** 20, G: 2 ** 30 }
const accessBits: Readonly<Record<string, number>> = { '-readable': 4, '-writable': 2, '-executable': 1 }

export const find: Program = async (process, args) => {
  const tokens = [...args]
  let followLinks: 'all' | 'named' | 'none' = 'none'
  while (/^-[LHP]$/.test(tokens[0] ?? ''))
    followLinks = ({ '-L': 'all', '-H': 'named' } as const)[tokens.shift() as '-L' | '-H'] ?? 'none'
  const first = tokens.findIndex(word => /^(-.|[!(]$)/.test(word))
  const paths = tokens.splice(0, first < 0 ? tokens.length : first)
  const search = new FindExpression(process, tokens)
  const test = await search.parse()
  const visit = async (entry: WalkEntry): Promise<boolean> => {
    search.isPruned = false
    if (entry.depth === 0) search.start = entry.path
    if (!search.hasQuit && entry.depth >= search.depthMin && (await test(entry)) && !search.hasAction)
      await process.print(`${entry.path}\n`)
    return !search.isPruned
  }
  const code = await walkAll(process, paths.length > 0 ? paths : ['.'], {
    followLinks,
    before: async entry =>
      (search.isDepthFirst || (await visit(entry))) && entry.depth < search.depthMax && !search.hasQuit,
    after: async entry => search.isDepthFirst && visit(entry)
  })
  return code | (await search.finish())
}

class FindExpression {
  depthMin = 0
  depthMax = Number.POSITIVE_INFINITY
  isDepthFirst = false
  hasAction = false
  hasQuit = false
  isPruned = false
  start = ''
  readonly #process: Process
  readonly #tokens: string[]
  /** The commands of `-exec ... +`, each with the paths collected so far. */
  readonly #batches: { readonly argv: readonly string[]; readonly names: string[] }[] = []

  constructor(process: Process, tokens: string[]) {
    this.#process = process
    this.#tokens = tokens
  }

  async parse(): Promise<Predicate> {
    const test = this.#tokens.length === 0 ? () => true : await this.#parseOr()
    if (this.#tokens.length > 0) throw new ProgramError(`unexpected '${this.#tokens[0]}'`)
    return test
  }

  async finish(): Promise<number> {
    let code = 0
    for (const { argv, names } of this.#batches)
      if (names.length > 0 && !(await this.#run([...argv, ...names]))) code = 1
    return code
  }

  #accept(...names: readonly string[]): boolean {
    return names.includes(this.#tokens[0] ?? '') && this.#tokens.shift() !== undefined
  }

  async #parseOr(): Promise<Predicate> {
    const left = await this.#parseAnd()
    const right = this.#accept('-o', '-or') ? await this.#parseOr() : undefined
    return right === undefined ? left : async entry => (await left(entry)) || right(entry)
  }

  async #parseAnd(): Promise<Predicate> {
    const left = await this.#primary()
    if (!this.#accept('-a', '-and') && [undefined, '-o', '-or', ')'].includes(this.#tokens[0])) return left
    const right = await this.#parseAnd()
    return async entry => (await left(entry)) && right(entry)
  }

  async #primary(): Promise<Predicate> {
    if (this.#accept('!', '-not')) {
      const inner = await this.#primary()
      return async entry => !(await inner(entry))
    }
    if (this.#accept('(')) {
      const inner = await this.#parseOr()
      if (!this.#accept(')')) throw new ProgramError("missing ')'")
      return inner
    }
    const name = this.#tokens.shift() ?? ''
    if (!name.startsWith('-')) throw new ProgramError(`paths must precede expression: '${name}'`)
    const value = (): string => this.#tokens.shift() ?? fail(`missing argument to '${name}'`)
    const test =
      this.#setting(name, value) ??
      this.#action(name, value) ??
      this.#namePredicate(name, value) ??
      (await this.#attributePredicate(name, value))
    if (test === undefined) throw unsupported(name)
    return test
  }

  #setting(name: string, value: () => string): Predicate | undefined {
    const count = (text: string): number =>
      /^\d+$/.test(text) ? Number(text) : fail(`invalid argument '${text}' to ${name}`)
    if (name === '-maxdepth') this.depthMax = count(value())
    else if (name === '-mindepth') this.depthMin = count(value())
    else if (name === '-depth') this.isDepthFirst = true
    else if (name !== '-true') return name === '-false' ? () => false : undefined
    return () => true
  }

  #action(name: string, value: () => string): Predicate | undefined {
    const process = this.#process
    const asAction = (work: (entry: WalkEntry) => unknown): Predicate => {
      this.hasAction ||= name !== '-prune' && name !== '-quit'
      return async entry => (await work(entry)) !== false
    }
    switch (name) {
      case '-print':
      case '-print0':
        return asAction(({ path }) => process.print(path + (name === '-print' ? '\n' : '\0')))
      case '-printf': {
        const format = expandEscapes(value(), 'format')
        return asAction(async entry => process.print(expandFormat(format, await this.#printfValues(entry))))
      }
      case '-prune':
        return asAction(() => Object.assign(this, { isPruned: true }))
      case '-quit':
        return asAction(() => Object.assign(this, { hasQuit: true }))
      case '-delete':
        this.isDepthFirst = true
        return asAction(({ path }) => path === '.' || process.fs.rm(process.path(path)))
      case '-exec': {
        const argv: string[] = []
        let word = value()
        for (; word !== ';' && !(word === '+' && argv.at(-1) === '{}'); word = value()) argv.push(word)
        if (word === ';') return asAction(({ path }) => this.#run(argv.map(arg => arg.split('{}').join(path))))
        const names: string[] = []
        this.#batches.push({ argv: argv.slice(0, -1), names })
        return asAction(({ path }) => process.chargeMemory(names.push(path) && path.length + stringOverheadBytes))
      }
      default:
        return undefined
    }
  }

  async #printfValues({ path, stat, depth }: WalkEntry): Promise<Readonly<Record<string, string | number>>> {
    const link = stat.isSymbolicLink ? toByteString(await this.#process.fs.readlink(this.#process.path(path))) : ''
    return {
      ...{
        p: path,
        f: baseName(path),
        h: dirName(path),
        P: path.slice(this.start.length).replace(/^\//, ''),
        d: depth,
        l: link,
        '%': '%'
      },
      ...{ s: stat.size, m: (stat.mode & 0o7777).toString(8), U: stat.uid, G: stat.gid, y: typeLetter(stat) },
      'T@': (stat.mtime.getTime() / 1000).toFixed(3).concat('0000000')
    }
  }

  async #run(argv: readonly string[]): Promise<boolean> {
    return (await this.#process.wait(spawn(this.#process, argv).exited)) === 0
  }

  #namePredicate(name: string, value: () => string): Predicate | undefined {
    const [, ignoresCase, subject] = /^-(i?)(name|path|wholename|regex)$/.exec(name) ?? []
    if (subject === undefined) return undefined
    if (subject === 'regex') {
      // GNU find uses Emacs regular expressions, in which `+` and `?` need no backslash.
      const source = this.#process.isBusyBox
        ? value()
        : value().replace(/\[[^\]]*\]|\\.|[+?]/g, token => (token.length === 1 ? `\\${token}` : token))
      const regex = new Regex(source, 'basic', ignoresCase === 'i', inner => `^(?:${inner})$`)
      return ({ path }) => regex.test(path)
    }
    const pattern = new GlobPattern(value(), ignoresCase === 'i')
    return ({ path }) => pattern.matches(subject === 'name' ? baseName(path) : path)
  }

  async #attributePredicate(name: string, value: () => string): Promise<Predicate | undefined> {
    const process = this.#process
    const bits = getOwn(accessBits, name)
    if (bits !== undefined) return ({ path }) => process.fs.canAccess(process.path(path), bits)
    if (name === '-empty')
      return async ({ path, stat }) =>
        stat.isDirectory ? (await process.list(path)).length === 0 : stat.isFile && stat.size === 0
    if (!/^-(type|user|uid|group|gid|newer|perm|size|mmin|mtime)$/.test(name)) return undefined
    const text = value()
    if (name === '-type')
      return /^[fdlbcps](,[fdlbcps])*$/.test(text)
        ? ({ stat }) => text.includes(typeLetter(stat))
        : fail(`unknown type '${text}'`)
    if (/^-(user|uid|group|gid)$/.test(name)) {
      const isUser = name.startsWith('-u')
      const id = await resolveAccountId(process, isUser ? 'user' : 'group', text)
      return ({ stat }) => (isUser ? stat.uid : stat.gid) === id
    }
    if (name === '-newer') {
      const { mtime } = await withErrorContext(text, process.fs.stat(process.path(text)))
      return ({ stat }) => stat.mtime > mtime
    }
    if (name === '-perm') {
      const mode = applyMode(text.replace(/^[-/]/, ''), 0, false, 0)
      if (text.startsWith('/')) return ({ stat }) => mode === 0 || (stat.mode & mode) !== 0
      return ({ stat }) => (stat.mode & (text.startsWith('-') ? mode : 0o7777)) === mode
    }
    return numericPredicate(name, text, process.host.clusterMs())
  }
}

/** Builds the test for `-size`, `-mmin` or `-mtime`. `+N` means more than N units, `-N` fewer, and `N` exactly N. */
function numericPredicate(name: string, text: string, nowMs: number): Predicate {
  const [, sign, digits, unit = ''] =
    (name === '-size' ? /^([-+]?)(\d+)([bckMG]?)$/ : /^([-+]?)(\d+)$/).exec(text) ??
    fail(`invalid argument '${text}' to ${name}`)
  return ({ stat }) => {
    const minutes = (nowMs - stat.mtime.getTime()) / 60_000
    const size = Math.ceil(stat.size / (sizeUnits[unit] ?? 1))
    const amount =
      name === '-size'
        ? size
        : name === '-mtime'
          ? Math.floor(minutes / 1440)
          : sign === ''
            ? Math.ceil(minutes)
            : minutes
    return sign === '+' ? amount > Number(digits) : sign === '-' ? amount < Number(digits) : amount === Number(digits)
  }
}

function fail(message: string): never {
  throw new ProgramError(message)
}
