// Finds `labels[key]` and similar lookups, which go wrong when a user names a key `constructor` or `__proto__`.
//
// The rule has no type information, so it goes by variable names. It allows a line that calls `Object.hasOwn`, and a
// cast, which asserts that the key exists.

import type { Source } from './rules.js'

const userMaps = new Set(['labels', 'matchLabels', 'annotations', 'nodeSelector', 'binaryData', 'stringData'])
const userKeys = new Set(['key', 'name', 'label', 'topologyKey'])

export function checkOwnKeyLookups(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path }) => /^(lib|actors|bin)\//.test(path))
    .flatMap(({ path, tokens }) =>
      tokens.flatMap(({ kind, text, line }, at) => {
        if (kind !== 'word' || !userMaps.has(text)) return []
        let key = at + (tokens[at + 1]?.text === '?.' ? 3 : 2)
        if (tokens[key - 1]?.text !== '[') return []
        while (tokens[key + 1]?.text === '.') key += 2
        if (!userKeys.has(tokens[key]?.text ?? '') || tokens[key + 2]?.text === 'as') return []
        const isChecked = tokens.some(token => token.line === line && token.text === 'hasOwn')
        return isChecked ? [] : [`${path}:${line} ${text}[…] also finds inherited properties: use getOwn or setOwn`]
      })
    )
}
