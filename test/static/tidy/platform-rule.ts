// Checks that only the platform layer asks which operating system it runs on.

import { platformLayer } from './layout.js'
import type { Source } from './rules.js'

const platformTest = /^(process \. platform|os \. (platform|type) |['"]?(win32|darwin)\b)/

export function checkPlatformTests(sources: readonly Source[]): string[] {
  const checked = sources.filter(
    ({ path }) => /^(lib|bin|actors)\//.test(path) && !path.startsWith(`${platformLayer}/`)
  )
  return checked.flatMap(({ path, tokens }) =>
    tokens
      .filter(({ text }, at) => platformTest.test(`${text} ${tokens[at + 1]?.text} ${tokens[at + 2]?.text} `))
      .map(
        ({ line }) =>
          `${path}:${line} tests the operating system: use an operation or a capability from ${platformLayer}`
      )
  )
}
