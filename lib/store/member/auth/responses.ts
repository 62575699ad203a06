// Builds the responses to requests for users, roles and tokens.

import type { Rejection } from '../../../runtime/actor/index.js'
import type { AuthFailureCode } from '../../auth/index.js'
import { type CommandResult, failed, type Mvcc } from '../../mvcc/index.js'
import type { StoreAuthResponse, StoreToken } from '../../storage/index.js'
import { toRejection } from '../kv/convert-requests-and-results.js'
import type { StateMachineView } from '../state-machine.js'
import { tokenOf } from './tokens.js'

export const authRejection = (code: AuthFailureCode): Rejection => toRejection(failed(code))

export const authStatusOf = ({ auth, revision }: Mvcc): StoreAuthResponse => ({
  revision,
  authRevision: auth.revision,
  isEnabled: auth.isEnabled
})

/** Builds the response to an auth command that was just applied. */
export function toAuthResponse(
  { mvcc, appliedIndex }: StateMachineView,
  result: CommandResult
): StoreAuthResponse | StoreToken | Rejection {
  if (result.type === 'failed') return toRejection(result)
  if (result.type !== 'auth' || result.change.type !== 'authenticate') return authStatusOf(mvcc)
  return { token: tokenOf(result.change.token, appliedIndex), revision: mvcc.revision }
}
