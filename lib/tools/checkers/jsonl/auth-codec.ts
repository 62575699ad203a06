// Encodes and decodes auth histories as JSON lines. docs/reference/checking.md describes the format.

import type { StoreAuthChange, StoreAuthQuery, StorePermission } from '../../../store/storage/index.js'
import type {
  AuthAccessResponse,
  AuthAdminResponse,
  AuthCaller,
  AuthHistory,
  AuthOperation,
  RequiredPermission
} from '../auth/history.js'
import { encodeOutcome, encodeReturnTime, type HistoryHeader, historyFormat, historyVersion } from './encoder.js'
import type { FieldReader } from './field-reader.js'
import { decodeOutcome, decodeTimes } from './outcome-decoder.js'

/** Yields the lines of a history, without line terminators. */
export function* encodeAuthHistory(
  { operations, partial }: AuthHistory,
  header: HistoryHeader = {}
): Generator<string> {
  const partialField = partial === true ? { partial } : {}
  yield JSON.stringify({ format: historyFormat, version: historyVersion, kind: 'auth', ...header, ...partialField })
  for (const operation of operations) yield JSON.stringify(encodeOperation(operation))
}

function encodeOperation(operation: AuthOperation): object {
  const { kind, client, to, caller, invokedUs, returnedUs } = operation
  const callerField = caller === undefined ? {} : { as: caller }
  const line = { op: kind, client, to, ...callerField, from: invokedUs, until: encodeReturnTime(returnedUs) }
  switch (operation.kind) {
    case 'change':
      return { ...line, change: operation.change, ...encodeOutcome(operation.outcome, encodeAdminResponse) }
    case 'query':
      return { ...line, query: operation.query, ...encodeOutcome(operation.outcome, encodeAdminResponse) }
    case 'login': {
      const { id, name, password } = operation
      return { ...line, id, name, password, ...encodeOutcome(operation.outcome, () => ({})) }
    }
    default:
      return {
        ...line,
        needs: operation.needs,
        ...encodeOutcome(operation.outcome, ({ revision, wrote }) => ({ revision, wrote }))
      }
  }
}

const encodeAdminResponse = ({
  revision,
  authRevision,
  isEnabled,
  users,
  roles,
  permissions
}: AuthAdminResponse): object => ({
  revision,
  authRevision,
  isEnabled,
  users,
  roles,
  permissions
})

export class AuthHistoryDecoder {
  readonly #operations: AuthOperation[] = []
  readonly #partial: boolean

  constructor(header: FieldReader) {
    this.#partial = header.optionalBoolean('partial') ?? false
  }

  decodeLine(line: FieldReader): void {
    this.#operations.push(decodeOperation(line))
  }

  finish(): AuthHistory {
    return { kind: 'auth', operations: this.#operations, ...(this.#partial ? { partial: true } : {}) }
  }
}

function decodeOperation(line: FieldReader): AuthOperation {
  const kind = line.oneOf('op', ['change', 'query', 'login', 'write', 'read', 'staleRead'])
  const caller = line.has('as') ? { caller: decodeCaller(line.fields('as')) } : {}
  const invocation = {
    client: line.string('client'),
    to: line.optionalString('to') ?? '',
    ...caller,
    ...decodeTimes(line)
  }
  switch (kind) {
    case 'change':
      return {
        ...invocation,
        kind,
        change: decodeChange(line.fields('change')),
        outcome: decodeOutcome(line, decodeAdminResponse)
      }
    case 'query':
      return {
        ...invocation,
        kind,
        query: decodeQuery(line.fields('query')),
        outcome: decodeOutcome(line, decodeAdminResponse)
      }
    case 'login': {
      const [id, name, password] = [line.number('id'), line.string('name'), line.string('password')]
      return { ...invocation, kind, id, name, password, outcome: decodeOutcome(line, () => ({})) }
    }
    default:
      return {
        ...invocation,
        kind,
        needs: line.list('needs', decodeRequiredPermission),
        outcome: decodeOutcome(line, decodeAccessResponse)
      }
  }
}

function decodeCaller(fields: FieldReader): AuthCaller {
  const [user, login] = [fields.optionalString('user'), fields.optionalNumber('login')]
  return { ...(user === undefined ? {} : { user }), ...(login === undefined ? {} : { login }) }
}

const decodeRangeEnd = (fields: FieldReader): { end?: string } =>
  fields.has('end') ? { end: fields.string('end') } : {}
const decodeRequiredPermission = (fields: FieldReader): RequiredPermission => ({
  access: fields.oneOf('access', ['read', 'write']),
  key: fields.string('key'),
  ...decodeRangeEnd(fields)
})
const decodeAccessResponse = (fields: FieldReader): AuthAccessResponse => ({
  revision: fields.number('revision'),
  wrote: fields.boolean('wrote')
})

const decodePermission = (fields: FieldReader): StorePermission => ({
  access: fields.oneOf('access', ['read', 'write', 'readwrite']),
  key: fields.string('key'),
  ...decodeRangeEnd(fields)
})

function decodeChange(fields: FieldReader): StoreAuthChange {
  const users = ['addUser', 'deleteUser', 'changePassword', 'grantRole', 'revokeRole'] as const
  const roles = ['addRole', 'deleteRole', 'grantPermission', 'revokePermission'] as const
  const type = fields.oneOf('type', ['enable', 'disable', ...users, ...roles])
  switch (type) {
    case 'enable':
    case 'disable':
      return { type }
    case 'addUser': {
      const [password, noPassword] = [fields.optionalString('password'), fields.optionalBoolean('noPassword')]
      return {
        type,
        name: fields.string('name'),
        ...(password === undefined ? {} : { password }),
        ...(noPassword === undefined ? {} : { noPassword })
      }
    }
    case 'changePassword':
      return { type, name: fields.string('name'), password: fields.string('password') }
    case 'grantRole':
    case 'revokeRole':
      return { type, user: fields.string('user'), role: fields.string('role') }
    case 'grantPermission':
      return { type, role: fields.string('role'), permission: decodePermission(fields.fields('permission')) }
    case 'revokePermission':
      return { type, role: fields.string('role'), key: fields.string('key'), ...decodeRangeEnd(fields) }
    default:
      return { type, name: fields.string('name') }
  }
}

function decodeQuery(fields: FieldReader): StoreAuthQuery {
  const type = fields.oneOf('type', ['status', 'user', 'users', 'role', 'roles'])
  return type === 'user' || type === 'role' ? { type, name: fields.string('name') } : { type }
}

function decodeAdminResponse(fields: FieldReader): AuthAdminResponse {
  return {
    revision: fields.number('revision'),
    authRevision: fields.number('authRevision'),
    isEnabled: fields.boolean('isEnabled'),
    ...(fields.has('users') ? { users: fields.strings('users') } : {}),
    ...(fields.has('roles') ? { roles: fields.strings('roles') } : {}),
    ...(fields.has('permissions') ? { permissions: fields.list('permissions', decodePermission) } : {})
  }
}
