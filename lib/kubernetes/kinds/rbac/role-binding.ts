// Defines the RoleBinding kind, which grants a Role or a ClusterRole to subjects within one namespace.

import { names } from '../../names/index.js'
import { bindingKind } from './binding-kind.js'

export const roleBindingKind = bindingKind(names.roleBindings, ['Role', 'ClusterRole'])
