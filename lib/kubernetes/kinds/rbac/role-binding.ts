// Defines the RoleBinding kind, which grants a Role or a ClusterRole to subjects within one namespace.

import { names } from '../../names/index.js'
import { defineBindingKind } from './define-role-binding-kinds.js'

export const roleBindingKind = defineBindingKind(names.roleBindings, ['Role', 'ClusterRole'])
