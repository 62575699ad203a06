// Normalizes a request path as a web server does. It decodes the path, and removes `.`, `..` and repeated slashes.

/** Returns undefined if the path is invalid or leads outside the root. */
export function normalizeRequestPath(target: string): string | undefined {
  let path: string
  try {
    path = decodeURIComponent(target.split(/[?#]/, 1)[0] ?? '')
  } catch {
    return undefined
  }
  if (!path.startsWith('/') || path.includes('\0')) return undefined
  const parts: string[] = []
  for (const part of path.split('/')) {
    if (part === '..') {
      if (parts.pop() === undefined) return undefined
    } else if (part !== '' && part !== '.') parts.push(part)
  }
  const isDirectory = /\/(\.{1,2})?$/.test(path)
  return parts.length === 0 ? '/' : `/${parts.join('/')}${isDirectory ? '/' : ''}`
}

export const queryOf = (target: string): string => (target.includes('?') ? target.slice(target.indexOf('?') + 1) : '')
