// Finds calls of tap's own `testdir`, which can remove a directory before the teardown has stopped what writes to it.

import type { Source } from './rules.js'

const wrappers = ['test/support/testdir.ts', 'test/support/runner/suite.ts']

export function checkTestdirCalls(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path }) => !wrappers.includes(path))
    .flatMap(({ path, tokens }) =>
      tokens
        .filter(({ kind, text }, at) => kind === 'word' && text === 'testdir' && tokens[at - 1]?.text === '.')
        .map(({ line }) => `${path}:${line} calls t.testdir: use testdir(t) from test/support/testdir.ts`)
    )
}
