// `.taprc` loads this module, so that tap runs the compiled form of a test file. The sources import each other by their
// compiled names, and tap's own loader cannot compile with TypeScript 7.

import { registerHooks } from 'node:module'

const sources = new URL('../../', import.meta.url).href
const compiled = new URL('../../../dist/test/', import.meta.url).href

registerHooks({
  resolve(specifier, context, nextResolve) {
    const isSource = specifier.startsWith(sources) && specifier.endsWith('.test.ts')
    return nextResolve(isSource ? `${compiled}${specifier.slice(sources.length, -2)}js` : specifier, context)
  }
})
