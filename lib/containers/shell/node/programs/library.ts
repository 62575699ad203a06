// Wraps the programs that the just-bash library provides: tar, gzip, jq and some less common ones. The library is
// loaded on first use.
//
// These programs read all of their input first and print their output on exit. Only the options declared here are
// passed on, because the library silently ignores some others.

import type { ExecResult, IFileSystem } from 'just-bash'
import { FileView } from '../../../filesystem/index.js'
import { decoded, encoded, fromBuffer, toBuffer } from '../system/bytes.js'
import { Failure } from '../system/failures.js'
import { isDescriptorPath } from '../system/open-files.js'
import { type Options, parseOptions } from '../system/options.js'
import type { Process, Program } from '../system/process.js'
import { readFile } from '../system/readers.js'

/** Output is redirected to this path, because just-bash decodes the output that it returns directly as UTF-8. */
const outputPath = '/proc/self/fd/1'
/** These programs never yield the thread, so their limits are low. */
const executionLimits = {
  maxStringLength: 32 << 20,
  maxOutputSize: 64 << 20,
  maxLiveBytes: 128 << 20,
  maxArrayElements: 1 << 20,
  maxJqIterations: 1 << 20
}

async function runInLibrary(process: Process, name: string, args: readonly string[], stdin: string): Promise<ExecResult> {
  const { Bash, InMemoryFs, stdoutAsBytes, latin1FromBytes } = await process.wait(import('just-bash'))
  const piped = new InMemoryFs()
  for (const path of args.filter(isDescriptorPath)) await piped.writeFile(path, toBuffer(await readFile(process, path)))
  const fs = Object.fromEntries(
    Object.getOwnPropertyNames(FileView.prototype).map(method => {
      const call = (...given: unknown[]): unknown => {
        const files = typeof given[0] === 'string' && isDescriptorPath(given[0]) && method in piped ? piped : process.fs
        return Reflect.apply(Reflect.get(files, method), files, given)
      }
      return [method, call]
    })
  ) as unknown as IFileSystem
  const env = Object.fromEntries([...process.env].map(([key, value]) => [decoded(key), decoded(value)]))
  // `defenseInDepth` would modify the globals of the whole thread.
  const bash = new Bash({ fs, cwd: decoded(process.cwd), env: { ...env, PATH: '/bin' }, executionLimits, defenseInDepth: false })
  const result = await process.wait(
    bash.exec(`${name} > ${outputPath}`, { args: args.map(decoded), stdin, stdinKind: 'bytes', signal: process.signal })
  )
  const written = fromBuffer(await piped.readFileBuffer(outputPath).catch(() => new Uint8Array(0)))
  return { ...result, stdout: written + latin1FromBytes(stdoutAsBytes(result)) }
}

async function tell(process: Process, { stdout, stderr, exitCode }: ExecResult): Promise<number> {
  await process.print(stdout)
  await process.warn(encoded(stderr))
  return exitCode
}

/** Converts parsed options back to separate arguments, using the first declared name of each. */
const spelled = ({ given }: Options, declared: string): string[] =>
  given.flatMap(([name, value]) => [
    `${name.length > 1 ? '--' : '-'}${name}`,
    ...(new RegExp(`(^| )${name}(\\|\\S+)?=`).test(declared) ? [value] : [])
  ])

/**
 * `leading` is the number of operands that precede the file names. The program reads standard input if no file is
 * given, unless `leading` is undefined.
 */
const provided =
  (name: string, declared: string, leading: number | undefined): Program =>
  async (process, args) => {
    const options = parseOptions(args, declared)
    const { operands } = options
    const readsInput = operands.includes('-') || (leading !== undefined && operands.length <= leading && !options.has('null-input'))
    return tell(
      process,
      await runInLibrary(process, name, [...spelled(options, declared), ...operands], readsInput ? await readFile(process, '-') : '')
    )
  }

const jqOptions = 'r|raw-output j|join-output c|compact-output e|exit-status s|slurp null-input|n S|sort-keys M|monochrome-output tab'

/** The jq of just-bash does not support `--arg`, so the variables are bound in the filter instead. */
const jq: Program = (process, args) => {
  const left = [...args]
  let bindings = ''
  for (let at = left.findIndex(arg => /^--arg(json)?$/.test(arg)); at >= 0; at = left.findIndex(arg => /^--arg(json)?$/.test(arg))) {
    const [option, name, value] = left.splice(at, 3)
    if (value === undefined) throw new Failure(`${option} takes two parameters`, 2)
    bindings += `(${JSON.stringify(value)}${option === '--arg' ? '' : ' | fromjson'}) as $${name} | `
  }
  const options = parseOptions(left, jqOptions)
  const [filter = '.', ...files] = options.operands
  return provided('jq', jqOptions, 1)(process, [...spelled(options, jqOptions), '--', bindings + filter, ...files])
}

const tarOptions =
  'c|create x|extract|get t|list z|gzip|gunzip v|verbose m|touch p|preserve-permissions|same-permissions O|to-stdout k|keep-old-files f|file= C|directory= exclude= strip-components='
/** These options are accepted and ignored. Extracted files always belong to the current user and overwrite existing files. */
const heldTarOptions = 'no-same-permissions o|no-same-owner numeric-owner overwrite'

const tar: Program = async (process, args) => {
  const [first = '', ...rest] = args
  // In tar's traditional syntax, the first argument holds the option letters, and their values follow in the same order.
  const old = first.startsWith('-')
    ? [first]
    : [...first].flatMap(letter => [`-${letter}`, ...('fC'.includes(letter) ? rest.splice(0, 1) : [])])
  const options = parseOptions([...old, ...rest], `${tarOptions} ${heldTarOptions}`)
  const given = options.given.flatMap(([name, value]) => {
    if (/^(o|no-same-permissions|numeric-owner|overwrite)$/.test(name)) return []
    return name.length > 1 ? [`--${name}=${value}`] : [`-${name}`, ...('fC'.includes(name) ? [value] : [])]
  })
  const stdin = !options.has('c') && (options.value('f') ?? '-') === '-' ? await readFile(process, '-') : ''
  const names = options.operands
  if (options.has('c') && names.length > 0 && names.every(name => name.startsWith('/'))) {
    await process.complain("removing leading '/' from member names")
    return tell(
      process,
      await runInLibrary(process, 'tar', [...given, '-C', '/', ...names.map(name => name.replace(/^\/+/, '') || '.')], '')
    )
  }
  const result = await runInLibrary(process, 'tar', [...given, ...names], stdin)
  if (!result.stderr.includes(': unsafe symlink target')) return tell(process, result)
  // just-bash skips symlinks that point upwards. `-P` allows them, but also allows unsafe member names, so use it only
  // if no member name escapes the directory.
  const listed = await runInLibrary(
    process,
    'tar',
    [...given.filter(arg => arg !== '-v').map(arg => (arg === '-x' ? '-t' : arg)), ...names],
    stdin
  )
  return tell(
    process,
    /^\/|(^|\/)\.\.(\/|$)/m.test(listed.stdout) ? result : await runInLibrary(process, 'tar', [...given, '-P', ...names], stdin)
  )
}

const gzipOptions = 'c|stdout d|decompress f|force k|keep n|no-name q|quiet t|test 1|fast 2 3 4 5 6 7 8 9|best'
const declarations: Readonly<Record<string, readonly [declared: string, leading?: number]>> = {
  gzip: [gzipOptions, 0],
  gunzip: ['c|stdout f|force k|keep q|quiet t|test', 0],
  zcat: ['f|force', 0],
  yq: ['r|raw-output e|exit-status i|inplace s|slurp null-input|n o|output-format= p|input-format= I|indent=', 1],
  comm: ['1 2 3'],
  join: ['1= 2= t= a= v= e= o= i|ignore-case'],
  nl: ['b= n= w= s= v= i=', 0],
  fold: ['w|width= s|spaces b|bytes', 0],
  expand: ['t|tabs= i|initial', 0],
  unexpand: ['t|tabs= a|all', 0],
  column: ['t s= o= c=', 0],
  strings: ['n= t= a', 0],
  split: ['l= b= n= a= d', 0],
  tree: ['a d f L='],
  file: ['b|brief i|mime L|dereference']
}

export const libraryPrograms: Readonly<Record<string, Program>> = {
  ...{ tar, jq },
  ...Object.fromEntries(Object.entries(declarations).map(([name, [declared, leading]]) => [name, provided(name, declared, leading)]))
}
