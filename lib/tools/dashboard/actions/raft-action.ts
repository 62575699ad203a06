// Actions on the store's Raft group. Only the playground supports them, because it can pause time while a message is in
// flight.

export type RaftAction =
  /**
   * Drops one message from the first member to the second. `message` selects it by number, and defaults to the first
   * message in flight.
   */
  | { readonly action: 'drop'; readonly targets: readonly string[]; readonly message?: number }
  /** Makes the election timeouts of these members expire immediately and simultaneously. */
  | { readonly action: 'timeout'; readonly targets: readonly string[] }

const targetsMax = 9
const targetLengthMax = 256

export const isRaftActionName = (name: unknown): name is RaftAction['action'] => name === 'drop' || name === 'timeout'

export const isRaftAction = (action: { readonly action: string }): action is RaftAction =>
  isRaftActionName(action.action)

const isTarget = (name: unknown): name is string =>
  typeof name === 'string' && name !== '' && name.length <= targetLengthMax

/** Returns the validated action or an error message. A machine's name refers to the store member on that machine. */
export function readRaftAction(
  action: RaftAction['action'],
  fields: Readonly<Record<string, unknown>>
): RaftAction | string {
  const { targets: names, message } = fields
  const allowedFields = action === 'drop' ? ['action', 'targets', 'message'] : ['action', 'targets']
  const unknown = Object.keys(fields).find(name => !allowedFields.includes(name))
  if (unknown !== undefined) return `${action} has no option ${unknown.slice(0, 40)}`
  const validNames = Array.isArray(names) && names.every(isTarget) ? names : []
  const targets = [...new Set(validNames.map(name => (name.includes('/') ? name : `${name}/store`)))]
  if (action === 'timeout')
    return targets.length > 0 && targets.length <= targetsMax
      ? { action, targets }
      : `timeout takes 1 to ${targetsMax} store members`
  if (targets.length !== 2) return 'drop takes two store members: the sender and the receiver'
  if (message === undefined) return { action, targets }
  return /^[1-9]\d{0,14}$/.test(String(message))
    ? { action, targets, message: Number(message) }
    : 'drop takes a message number'
}

export const describeRaftAction = ({ action, targets }: RaftAction): string =>
  action === 'drop' ? `You drop a message from ${targets.join(' to ')}` : `You make ${targets.join(' and ')} time out`
