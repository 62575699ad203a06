// This module implements etcd's users, roles and key permissions as a deterministic state machine.

export { Auth, authLimits, type Role, type User } from './auth.js'
export { type AuthChange, type AuthFailureCode, anonymous, type Caller, rootName } from './auth-change.js'
export { accessTypes, type Permission, PermittedKeys } from './permission.js'
