// Support for programs that read no input and produce all of their text output at once, such as mount, ip and dig.

import { fromByteString, toByteString } from '../system/byte-strings.js'
import { type ParsedOptions, parseOptions } from '../system/getopt-parser.js'
import type { Process, Program } from '../system/process.js'

export interface ProgramOutput {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

export const stdoutResult = (stdout = '', exitCode = 0): ProgramOutput => ({ stdout, stderr: '', exitCode })
export const errorResult = (stderr: string, exitCode = 1): ProgramOutput => ({
  stdout: '',
  stderr: `${stderr}\n`,
  exitCode
})

/**
 * Creates a program from a function that returns its output. `optionSpec` lists its options in the format of
 * `parseOptions`.
 */
export const bufferedProgram =
  (
    optionSpec: string,
    run: (process: Process, options: ParsedOptions) => ProgramOutput | Promise<ProgramOutput>
  ): Program =>
  async (process, args) => {
    const { stdout, stderr, exitCode } = await run(process, parseOptions(args.map(fromByteString), optionSpec))
    await process.print(toByteString(stdout))
    await process.warn(toByteString(stderr))
    return exitCode
  }

/** The absolute path of an operand, without `.` and `..`. */
export const absolutePathOf = ({ fs, cwd }: Process, operand: string): string =>
  fs.resolvePath(fromByteString(cwd), operand)
