// Runs `kabuki up` without defining the other subcommands. The build precompiles this file with all that it imports.

import { createProgram, runProgram } from './program.js'

export const runUp = (): Promise<void> => runProgram(createProgram())
