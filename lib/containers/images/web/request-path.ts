// RequestPath: the path of a request as a web server looks for it: decoded, without `.`, `..` and doubled slashes. Pure.

/** Undefined: it is no path, or leads out of the root. */
export function requestPath(target: string): string | undefined {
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
