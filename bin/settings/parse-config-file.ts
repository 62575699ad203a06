// Parses a YAML or JSON file that an option names, with Go's rules: `no` is false.

import { readSettings } from '../../lib/kubernetes/yaml/index.js'
import { readOptionFile } from './read-option-file.js'

export function readConfigFile(flag: string, file: string): unknown {
  const text = readOptionFile(file)
  try {
    return readSettings(text)
  } catch (error) {
    throw new Error(`--${flag} ${file}: ${(error as Error).message.split('\n')[0]}`)
  }
}

export const invalidConfigError = (flag: string, file: string, problems: readonly string[]): Error =>
  new Error(`--${flag} ${file}:\n${problems.map(problem => `  ${problem}`).join('\n')}`)
