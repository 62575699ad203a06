// Support for programs that read no input and produce all of their text output at once, such as mount, ip and dig.

import { decoded, encoded } from '../system/bytes.js'
import { type Options, parseOptions } from '../system/options.js'
import type { Process, Program } from '../system/process.js'

export interface Report {
  readonly stdout: string
  readonly stderr: string
  readonly exitCode: number
}

export const done = (stdout = '', exitCode = 0): Report => ({ stdout, stderr: '', exitCode })
export const failed = (stderr: string, exitCode = 1): Report => ({ stdout: '', stderr: `${stderr}\n`, exitCode })

/** Creates a program from a function that returns its output. `declared` lists its options in the format of `parseOptions`. */
export const reporting =
  (declared: string, report: (process: Process, options: Options) => Report | Promise<Report>): Program =>
  async (process, args) => {
    const { stdout, stderr, exitCode } = await report(process, parseOptions(args.map(decoded), declared))
    await process.print(encoded(stdout))
    await process.warn(encoded(stderr))
    return exitCode
  }

/** The absolute path of an operand, without `.` and `..`. */
export const pathOf = ({ fs, cwd }: Process, operand: string): string => fs.resolvePath(decoded(cwd), operand)
