// Action: what somebody who looks at a cluster may do to it, as plain data: the same for one that plays in a tab and for one that runs.
//
// Its tag is spelled `deed`, as are the page's route, the list in a link and the record in a trace: those formats were released.

export type Action =
  /** An actor, a thread or a machine. Without `stayDown` its supervisor brings it back. `power`: nobody is told, and what it had not saved is lost. */
  | { readonly deed: 'kill'; readonly target: string; readonly power?: boolean; readonly stayDown?: boolean }
  | { readonly deed: 'pause' | 'resume'; readonly target: string }
  /** Between two machines, both ways; without `other`, between that one and all others. */
  | { readonly deed: 'cut'; readonly target: string; readonly other?: string }
  | { readonly deed: 'slow'; readonly target: string; readonly other?: string; readonly delayMs: number }
  /** Everything, or what is between those machines. */
  | { readonly deed: 'heal'; readonly target?: string; readonly other?: string }
  /** Objects as YAML or JSON, applied one after the other. */
  | { readonly deed: 'apply'; readonly text: string }
  /** An object, by where the store keeps it: `deployments/default/web`. */
  | { readonly deed: 'remove'; readonly key: string }

export const textLengthMax = 256 * 1024
const nameLengthMax = 256
const delayMsMax = 60_000

type Fields = Readonly<Record<string, unknown>>
const names = ['kill', 'pause', 'resume', 'cut', 'slow', 'heal', 'apply', 'remove'] as const
const isName = (value: unknown): value is string => typeof value === 'string' && value !== '' && value.length <= nameLengthMax

/** What came from elsewhere as an action, or why it is none. */
export function readAction(value: unknown): Action | string {
  if (typeof value !== 'object' || value === null) return 'a deed is an object'
  const { deed, target, other, key, text, delayMs, power, stayDown } = value as Fields
  switch (names.find(name => name === deed)) {
    case 'kill':
      return isName(target) ? { deed: 'kill', target, power: power === true, stayDown: stayDown === true } : 'kill what?'
    case 'pause':
    case 'resume':
      return isName(target) ? { deed: deed as 'pause' | 'resume', target } : `${deed} what?`
    case 'cut':
      return isName(target) ? { deed: 'cut', target, ...otherOf(other) } : 'cut off what?'
    case 'slow':
      if (typeof delayMs !== 'number' || !(delayMs > 0 && delayMs <= delayMsMax)) return `slower by how much? up to ${delayMsMax} ms`
      return isName(target) ? { deed: 'slow', target, ...otherOf(other), delayMs } : 'slow what?'
    case 'heal':
      return { deed: 'heal', ...(isName(target) ? { target } : {}), ...otherOf(other) }
    case 'apply':
      if (typeof text !== 'string' || text.trim() === '') return 'apply what?'
      return text.length > textLengthMax ? `that is too much at once: up to ${textLengthMax / 1024} KiB` : { deed: 'apply', text }
    case 'remove':
      return isName(key) ? { deed: 'remove', key } : 'remove what?'
    default:
      return `there is no deed ${JSON.stringify(deed)}`
  }
}

const otherOf = (other: unknown): { readonly other?: string } => (isName(other) ? { other } : {})

const between = (target: string, other: string | undefined): string =>
  other === undefined ? `${target} and all others` : `${target} and ${other}`

/** What was done, as a sentence to somebody who did it. */
export function sentenceOf(action: Action): string {
  switch (action.deed) {
    case 'kill':
      return action.power === true ? `You cut the power of ${action.target}` : `You kill ${action.target}`
    case 'pause':
      return `You pause ${action.target}`
    case 'resume':
      return `You let ${action.target} go on`
    case 'cut':
      return action.other === undefined
        ? `You cut ${action.target} off from all others`
        : `You cut the link between ${between(action.target, action.other)}`
    case 'slow':
      return `You slow the link between ${between(action.target, action.other)} by ${action.delayMs} ms`
    case 'heal':
      return action.target === undefined ? 'You heal everything' : `You heal the link between ${between(action.target, action.other)}`
    case 'apply':
      return 'You apply objects'
    case 'remove':
      return `You delete ${action.key}`
  }
}
