// Escapes property names for use in expressions, because CEL identifiers allow fewer characters and exclude reserved
// words (apiserver, pkg/cel/escaping.go).

const reserved = new Set(
  'true false null in as break const continue else for function if import let loop package namespace return var void while'.split(
    ' '
  )
)
const escapes: Readonly<Record<string, string>> = {
  __: '__underscores__',
  '.': '__dot__',
  '-': '__dash__',
  '/': '__slash__'
}

/** Returns undefined if the name cannot be escaped, in which case expressions cannot access the property. */
export function escapeName(name: string): string | undefined {
  if (!/^[a-zA-Z_./-][\w./-]*$/.test(name)) return undefined
  return reserved.has(name) ? `__${name}__` : name.replace(/__|[./-]/g, found => escapes[found] as string)
}

export const isReserved = (name: string): boolean => reserved.has(name)
