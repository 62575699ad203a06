// Compares absolute POSIX paths by their text.

const segmentsOf = (path: string): readonly string[] =>
  path.split('/').filter(segment => segment !== '' && segment !== '.')

/** Whether `path` is `directory` or lies below it. Neither may contain `..`. */
export function isWithin(path: string, directory: string): boolean {
  const segments = segmentsOf(path)
  return segmentsOf(directory).every((segment, index) => segments[index] === segment)
}
