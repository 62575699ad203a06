// Lets tests find a built-in kind by its names. The server uses its catalogue instead.

import { type Kind, kinds } from '../../../../lib/kubernetes/kinds/index.js'
import { allKinds } from '../../../../lib/kubernetes/kinds/registry.js'

/** Finds a kind by the segments of a path such as `/apis/apps/v1/deployments`. The core group is ''. */
export const kindOfResource = (group: string, version: string, plural: string): Kind | undefined =>
  allKinds.find(kind => kind.group === group && kind.version === version && kind.plural === plural)

/** Finds a kind by apiVersion and name, such as `apps/v1` and `Deployment`. */
export const kindOf = (apiVersion: string, name: string): Kind | undefined =>
  kinds.find(
    ({ group, version, kind }) => kind === name && (group === '' ? version : `${group}/${version}`) === apiVersion
  )
