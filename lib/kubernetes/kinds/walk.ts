// Tracks the current field path during a walk through an object. The path is formatted only when there is something to
// report.
//
// A `name` argument is relative to the current field. Examples are `image`, `httpGet.port`, `[a/b]` for a map key, and
// '' for the current field itself.

type Step = string | number
type Visit<W, T, C> = (walk: W, item: T, context: C, index: number) => void

export class Walk {
  readonly #steps: Step[]

  constructor(...root: string[]) {
    this.#steps = root
  }

  enter(step: Step): void {
    this.#steps.push(step)
  }

  leave(): void {
    this.#steps.pop()
  }

  /** Whether more has been found than will be reported, so that the rest of a list can be skipped. */
  protected isDone(): boolean {
    return false
  }

  /** Visits every element of a list, tracking its path. */
  each<T, C = undefined>(name: string, items: readonly T[] | undefined, visit: Visit<this, T, C>, context?: C): void {
    if (items === undefined || items.length === 0) return
    this.#steps.push(name)
    for (let index = 0; index < items.length && !this.isDone(); index++) {
      this.#steps.push(index)
      visit(this, items[index] as T, context as C, index)
      this.#steps.pop()
    }
    this.#steps.pop()
  }

  /** Visits a field if it is present, tracking its path. */
  within<T, C = undefined>(name: string, part: T | undefined, visit: Visit<this, T, C>, context?: C): void {
    if (part === undefined) return
    this.#steps.push(name)
    visit(this, part, context as C, 0)
    this.#steps.pop()
  }

  /** The full path of a field, such as `spec.containers[0].name`. */
  path(name: string): string {
    let text = ''
    for (const step of this.#steps) text = joined(text, step)
    return name === '' ? text : joined(text, name)
  }
}

function joined(text: string, step: Step): string {
  if (typeof step === 'number') return `${text}[${step}]`
  return text === '' || step.startsWith('[') ? text + step : `${text}.${step}`
}
