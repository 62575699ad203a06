// Wraps the programs that the just-bash library provides: tar, gzip, jq and some less common ones. The library is
// loaded on first use.
//
// These programs read all of their input first and print their output on exit. Only the options declared here are
// passed on, because the library silently ignores some others.

import type { ExecResult, IFileSystem } from 'just-bash'
import { FileView } from '../../../filesystem/index.js'
import { fromBuffer, fromByteString, toBuffer, toByteString } from '../system/byte-strings.js'
import { ProgramError } from '../system/errors.js'
import { type ParsedOptions, parseOptions } from '../system/getopt-parser.js'
import { readFile } from '../system/input-readers.js'
import { isDescriptorPath } from '../system/open-files.js'
import type { Process, Program } from '../system/process.js'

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

async function runInJustBash(
  process: Process,
  name: string,
  args: readonly string[],
  stdin: string
): Promise<ExecResult> {
  const { Bash, InMemoryFs, stdoutAsBytes, latin1FromBytes } = await process.wait(import('just-bash'))
  const piped = new InMemoryFs()
  for (const path of args.filter(isDescriptorPath)) await piped.writeFile(path, toBuffer(await readFile(process, path)))
  const fs = Object.fromEntries(
    Object.getOwnPropertyNames(FileView.prototype).map(method => {
      const call = (...callArgs: unknown[]): unknown => {
        const files =
          typeof callArgs[0] === 'string' && isDescriptorPath(callArgs[0]) && method in piped ? piped : process.fs
        return Reflect.apply(Reflect.get(files, method), files, callArgs)
      }
      return [method, call]
    })
  ) as unknown as IFileSystem
  const env = Object.fromEntries([...process.env].map(([key, value]) => [fromByteString(key), fromByteString(value)]))
  // `defenseInDepth` would modify the globals of the whole thread.
  const bash = new Bash({
    fs,
    cwd: fromByteString(process.cwd),
    env: { ...env, PATH: '/bin' },
    executionLimits,
    defenseInDepth: false
  })
  const result = await process.wait(
    bash.exec(`${name} > ${outputPath}`, {
      args: args.map(fromByteString),
      stdin,
      stdinKind: 'bytes',
      signal: process.signal
    })
  )
  const written = fromBuffer(await piped.readFileBuffer(outputPath).catch(() => new Uint8Array(0)))
  return { ...result, stdout: written + latin1FromBytes(stdoutAsBytes(result)) }
}

async function printResult(process: Process, { stdout, stderr, exitCode }: ExecResult): Promise<number> {
  await process.print(stdout)
  await process.warn(toByteString(stderr))
  return exitCode
}

/** Converts parsed options back to separate arguments, using the first declared name of each. */
const toCanonicalArgs = ({ entries }: ParsedOptions, optionSpec: string): string[] =>
  entries.flatMap(([name, value]) => [
    `${name.length > 1 ? '--' : '-'}${name}`,
    ...(new RegExp(`(^| )${name}(\\|\\S+)?=`).test(optionSpec) ? [value] : [])
  ])

/**
 * `leadingOperands` is the number of operands that precede the file names. The program reads standard input if no file
 * is given, unless `leadingOperands` is undefined.
 */
const wrapProgram =
  (name: string, optionSpec: string, leadingOperands: number | undefined): Program =>
  async (process, args) => {
    const options = parseOptions(args, optionSpec)
    const { operands } = options
    const readsInput =
      operands.includes('-') ||
      (leadingOperands !== undefined && operands.length <= leadingOperands && !options.has('null-input'))
    return printResult(
      process,
      await runInJustBash(
        process,
        name,
        [...toCanonicalArgs(options, optionSpec), ...operands],
        readsInput ? await readFile(process, '-') : ''
      )
    )
  }

const jqOptions =
  'r|raw-output j|join-output c|compact-output e|exit-status s|slurp null-input|n S|sort-keys M|monochrome-output tab'

/** The jq of just-bash does not support `--arg`, so the variables are bound in the filter instead. */
const jq: Program = (process, args) => {
  const remaining = [...args]
  let bindings = ''
  for (
    let at = remaining.findIndex(arg => /^--arg(json)?$/.test(arg));
    at >= 0;
    at = remaining.findIndex(arg => /^--arg(json)?$/.test(arg))
  ) {
    const [option, name, value] = remaining.splice(at, 3)
    if (value === undefined) throw new ProgramError(`${option} takes two parameters`, 2)
    bindings += `(${JSON.stringify(value)}${option === '--arg' ? '' : ' | fromjson'}) as $${name} | `
  }
  const options = parseOptions(remaining, jqOptions)
  const [filter = '.', ...files] = options.operands
  return wrapProgram(
    'jq',
    jqOptions,
    1
  )(process, [...toCanonicalArgs(options, jqOptions), '--', bindings + filter, ...files])
}

const tarOptions =
  'c|create x|extract|get t|list z|gzip|gunzip v|verbose m|touch p|preserve-permissions|same-permissions O|to-stdout k|keep-old-files f|file= C|directory= exclude= strip-components='
/**
 * These options are accepted and ignored. Extracted files always belong to the current user and overwrite existing
 * files.
 */
const ignoredTarOptions = 'no-same-permissions o|no-same-owner numeric-owner overwrite'

const tar: Program = async (process, args) => {
  const [first = '', ...rest] = args
  // In tar's traditional syntax, the first argument holds the option letters, and their values follow in the same
  // order.
  const leadingArgs = first.startsWith('-')
    ? [first]
    : [...first].flatMap(letter => [`-${letter}`, ...('fC'.includes(letter) ? rest.splice(0, 1) : [])])
  const options = parseOptions([...leadingArgs, ...rest], `${tarOptions} ${ignoredTarOptions}`)
  const flags = options.entries.flatMap(([name, value]) => {
    if (/^(o|no-same-permissions|numeric-owner|overwrite)$/.test(name)) return []
    return name.length > 1 ? [`--${name}=${value}`] : [`-${name}`, ...('fC'.includes(name) ? [value] : [])]
  })
  const stdin = !options.has('c') && (options.value('f') ?? '-') === '-' ? await readFile(process, '-') : ''
  const names = options.operands
  if (options.has('c') && names.length > 0 && names.every(name => name.startsWith('/'))) {
    await process.printError("removing leading '/' from member names")
    return printResult(
      process,
      await runInJustBash(
        process,
        'tar',
        [...flags, '-C', '/', ...names.map(name => name.replace(/^\/+/, '') || '.')],
        ''
      )
    )
  }
  const result = await runInJustBash(process, 'tar', [...flags, ...names], stdin)
  if (!result.stderr.includes(': unsafe symlink target')) return printResult(process, result)
  // just-bash skips symlinks that point upwards. `-P` allows them, but also allows unsafe member names, so use it only
  // if no member name escapes the directory.
  const listed = await runInJustBash(
    process,
    'tar',
    [...flags.filter(arg => arg !== '-v').map(arg => (arg === '-x' ? '-t' : arg)), ...names],
    stdin
  )
  return printResult(
    process,
    /^\/|(^|\/)\.\.(\/|$)/m.test(listed.stdout)
      ? result
      : await runInJustBash(process, 'tar', [...flags, '-P', ...names], stdin)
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

export const justBashPrograms: Readonly<Record<string, Program>> = {
  ...{ tar, jq },
  ...Object.fromEntries(
    Object.entries(declarations).map(([name, [optionSpec, leadingOperands]]) => [
      name,
      wrapProgram(name, optionSpec, leadingOperands)
    ])
  )
}
