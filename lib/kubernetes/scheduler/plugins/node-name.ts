// The NodeName plugin restricts a pod that sets `spec.nodeName` to that node.

import { type Plugin, rejection } from '../framework/plugin.js'

const mismatch = rejection("node(s) didn't match the requested node name", false)

export const nodeName: Plugin = {
  name: 'NodeName',
  filter: ({ pod }) => {
    const requestedName = pod.spec.nodeName ?? ''
    return requestedName === '' ? undefined : { filter: node => (node.name === requestedName ? undefined : mismatch) }
  },
  helpedBy: (event, { pod }) => event.type === 'nodeAdded' && event.node.name === pod.spec.nodeName
}
