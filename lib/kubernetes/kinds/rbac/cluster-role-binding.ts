// Defines the ClusterRoleBinding kind, which grants a ClusterRole to subjects across the whole cluster.

import { names } from '../../names/index.js'
import { defineBindingKind } from './define-role-binding-kinds.js'

export const clusterRoleBindingKind = defineBindingKind(names.clusterRoleBindings, ['ClusterRole'])
