// Parses a YAML or JSON file that an option names, with Go's rules: `no` is false.

import { readSettings } from '../../lib/kubernetes/yaml/index.js'
import { textOf } from './file-text.js'

export function plainOf(flag: string, file: string): unknown {
  const text = textOf(file)
  try {
    return readSettings(text)
  } catch (error) {
    throw new Error(`--${flag} ${file}: ${(error as Error).message.split('\n')[0]}`)
  }
}

export const faulty = (flag: string, file: string, faults: readonly string[]): Error =>
  new Error(`--${flag} ${file}:\n${faults.map(fault => `  ${fault}`).join('\n')}`)
