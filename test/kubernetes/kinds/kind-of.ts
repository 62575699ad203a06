// Finds a built-in kind by its names. The server has its catalogue for that.

import { type Kind, kinds } from '../../../lib/kubernetes/kinds/index.js'
import { allKinds } from '../../../lib/kubernetes/kinds/registry.js'

/** The kind of `/apis/apps/v1/deployments`. The core group is ''. */
export const kindOfResource = (group: string, version: string, plural: string): Kind | undefined =>
  allKinds.find(kind => kind.group === group && kind.version === version && kind.plural === plural)

/** The kind of `apps/v1`, `Deployment`. */
export const kindOf = (apiVersion: string, name: string): Kind | undefined =>
  kinds.find(({ group, version, kind }) => kind === name && (group === '' ? version : `${group}/${version}`) === apiVersion)
