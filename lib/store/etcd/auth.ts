// Implements etcd's Auth service, which covers users, roles, permissions and logins. A password is passed only to this
// gateway's store member.

import type { GrpcCall } from '../../io/grpc/index.js'
import { grpcCodes } from '../../io/grpc/index.js'
import type { Flow } from '../../runtime/actor/index.js'
import type {
  StoreAccess,
  StoreAuthChange,
  StoreAuthQuery,
  StoreAuthResponse,
  StorePermission
} from '../storage/index.js'
import { etcdErrors } from './errors.js'
import type { Gateway } from './gateway.js'
import { RpcError, toRpcError, type UnaryHandler } from './method-handler.js'

interface PermissionMessage {
  readonly permType: number
  readonly key: string
  readonly rangeEnd: string
}
interface UserAddRequest {
  readonly name: string
  readonly password: string
  readonly options?: { readonly noPassword: boolean }
}
interface ChangePasswordRequest {
  readonly name: string
  readonly password: string
  readonly hashedPassword: string
}

const accessTypes: readonly StoreAccess[] = ['read', 'write', 'readwrite'] // The order matches etcd's enum values.
const unknownAccess = new RpcError({
  code: grpcCodes.invalidArgument,
  text: 'a permission is 0 (READ), 1 (WRITE) or 2 (READWRITE)'
})
const hashedPasswordUnsupported = new RpcError({
  code: grpcCodes.unimplemented,
  text: 'kabuki hashes passwords itself: send the password, not its bcrypt hash'
})

export const authService: Readonly<Record<string, UnaryHandler>> = {
  AuthEnable: (gateway, _request: object, call) => changeAuth(gateway, call, { type: 'enable' }),
  AuthDisable: (gateway, _request: object, call) => changeAuth(gateway, call, { type: 'disable' }),
  *AuthStatus(gateway, _request: object, call) {
    const response = yield* queryAuth(gateway, call, { type: 'status' })
    return response instanceof RpcError
      ? response
      : { ...withHeader(gateway, response), enabled: response.isEnabled, authRevision: response.authRevision }
  },
  *Authenticate(gateway, { name, password }: { name: string; password: string }, call) {
    const response = yield* gateway.ask(call, 'write', 'authenticate', { name, password })
    return response.ok
      ? { header: gateway.header(response.value.revision), token: response.value.token }
      : toRpcError(response.error)
  },
  UserAdd: (gateway, { name, password, options }: UserAddRequest, call) =>
    changeAuth(gateway, call, {
      type: 'addUser',
      name,
      ...(options?.noPassword === true ? { noPassword: true } : { password })
    }),
  *UserGet(gateway, { name }: { name: string }, call) {
    const response = yield* queryAuth(gateway, call, { type: 'user', name })
    return response instanceof RpcError ? response : { ...withHeader(gateway, response), roles: response.roles }
  },
  *UserList(gateway, _request: object, call) {
    const response = yield* queryAuth(gateway, call, { type: 'users' })
    return response instanceof RpcError ? response : { ...withHeader(gateway, response), users: response.users }
  },
  UserDelete: (gateway, { name }: { name: string }, call) => changeAuth(gateway, call, { type: 'deleteUser', name }),
  *UserChangePassword(gateway, { name, password, hashedPassword }: ChangePasswordRequest, call) {
    if (password === '' && hashedPassword !== '') return hashedPasswordUnsupported
    return yield* changeAuth(gateway, call, { type: 'changePassword', name, password })
  },
  UserGrantRole: (gateway, { user, role }: { user: string; role: string }, call) =>
    changeAuth(gateway, call, { type: 'grantRole', user, role }),
  UserRevokeRole: (gateway, { name: user, role }: { name: string; role: string }, call) =>
    changeAuth(gateway, call, { type: 'revokeRole', user, role }),
  RoleAdd: (gateway, { name }: { name: string }, call) => changeAuth(gateway, call, { type: 'addRole', name }),
  *RoleGet(gateway, { role }: { role: string }, call) {
    const response = yield* queryAuth(gateway, call, { type: 'role', name: role })
    return response instanceof RpcError
      ? response
      : { ...withHeader(gateway, response), perm: response.permissions?.map(toPermissionMessage) }
  },
  *RoleList(gateway, _request: object, call) {
    const response = yield* queryAuth(gateway, call, { type: 'roles' })
    return response instanceof RpcError ? response : { ...withHeader(gateway, response), roles: response.roles }
  },
  RoleDelete: (gateway, { role: name }: { role: string }, call) =>
    changeAuth(gateway, call, { type: 'deleteRole', name }),
  *RoleGrantPermission(gateway, { name: role, perm }: { name: string; perm?: PermissionMessage }, call) {
    if (perm === undefined) return new RpcError(etcdErrors.permissionNotGiven)
    const access = accessTypes[perm.permType]
    if (access === undefined) return unknownAccess
    return yield* changeAuth(gateway, call, {
      type: 'grantPermission',
      role,
      permission: { access, ...keyRangeOf(perm) }
    })
  },
  RoleRevokePermission: (gateway, request: { role: string; key: string; rangeEnd: string }, call) =>
    changeAuth(gateway, call, { type: 'revokePermission', role: request.role, ...keyRangeOf(request) })
}

function* queryAuth(gateway: Gateway, call: GrpcCall, query: StoreAuthQuery): Flow<StoreAuthResponse | RpcError> {
  const response = yield* gateway.ask(call, 'read', 'auth', query)
  return response.ok ? response.value : toRpcError(response.error)
}

function* changeAuth(gateway: Gateway, call: GrpcCall, request: StoreAuthChange): Flow<object | RpcError> {
  const response = yield* gateway.ask(call, 'write', 'auth', request)
  return response.ok ? withHeader(gateway, response.value) : toRpcError(response.error)
}

const withHeader = (gateway: Gateway, { revision }: StoreAuthResponse) => ({ header: gateway.header(revision) })

const keyRangeOf = ({ key, rangeEnd }: { readonly key: string; readonly rangeEnd: string }) =>
  rangeEnd === '' ? { key } : { key, end: rangeEnd }

const toPermissionMessage = ({ access, key, end = '' }: StorePermission): PermissionMessage => ({
  permType: accessTypes.indexOf(access),
  key,
  rangeEnd: end
})
