// Tracks the current field path during a walk through an object. The path is formatted only when there is something to
// report.
//
// A `name` argument is relative to the current field. Examples are `image`, `httpGet.port`, `[a/b]` for a map key, and
// '' for the current field itself.

type PathSegment = string | number
type Visitor<W, T, C> = (walker: W, item: T, context: C, index: number) => void

export class FieldWalker {
  readonly #segments: PathSegment[]

  constructor(...root: string[]) {
    this.#segments = root
  }

  enter(segment: PathSegment): void {
    this.#segments.push(segment)
  }

  leave(): void {
    this.#segments.pop()
  }

  /** Returns whether the limit of errors or warnings has been reached, so that the rest of a list can be skipped. */
  protected isDone(): boolean {
    return false
  }

  /** Visits every element of a list, tracking its path. */
  each<T, C = undefined>(name: string, items: readonly T[] | undefined, visit: Visitor<this, T, C>, context?: C): void {
    if (items === undefined || items.length === 0) return
    this.#segments.push(name)
    for (let index = 0; index < items.length && !this.isDone(); index++) {
      this.#segments.push(index)
      visit(this, items[index] as T, context as C, index)
      this.#segments.pop()
    }
    this.#segments.pop()
  }

  /** Visits a field if it is present, tracking its path. */
  within<T, C = undefined>(name: string, value: T | undefined, visit: Visitor<this, T, C>, context?: C): void {
    if (value === undefined) return
    this.#segments.push(name)
    visit(this, value, context as C, 0)
    this.#segments.pop()
  }

  /** The full path of a field, such as `spec.containers[0].name`. */
  path(name: string): string {
    let text = ''
    for (const segment of this.#segments) text = appendSegment(text, segment)
    return name === '' ? text : appendSegment(text, name)
  }
}

function appendSegment(text: string, segment: PathSegment): string {
  if (typeof segment === 'number') return `${text}[${segment}]`
  return text === '' || segment.startsWith('[') ? text + segment : `${text}.${segment}`
}
