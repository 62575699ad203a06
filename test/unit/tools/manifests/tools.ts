// Chooses which renderers a test finds, so that its result does not depend on what the machine has installed.

import { delimiter, dirname } from 'node:path'
import { helmPath, kubectlPath, missingClient } from '../../../../build/kubectl-helm-binaries.js'

export const skipWithoutTools = missingClient('kubectl') || missingClient('helm')
export const toolsPath = (): string => [kubectlPath(), helmPath()].map(dirname).join(delimiter)

/** Runs synchronous code with kubectl and helm on the PATH, or with neither. */
export function withTools<R>(hasTools: boolean, work: () => R): R {
  const { PATH } = process.env
  process.env.PATH = hasTools ? toolsPath() : ''
  try {
    return work()
  } finally {
    process.env.PATH = PATH
  }
}

/** Puts the renderers on the PATH for the rest of a test or file. */
export function useTools(t): void {
  const { PATH } = process.env
  process.env.PATH = toolsPath() + delimiter + PATH
  t.teardown(() => void Object.assign(process.env, { PATH }))
}
