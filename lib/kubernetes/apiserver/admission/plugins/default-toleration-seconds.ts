// DefaultTolerationSeconds: pods stay for five minutes on a node that does not answer, unless they say otherwise.

import { defaultTolerations, type Pod } from '../../../kinds/index.js'
import type { Plugin } from '../plugin.js'

export const defaultTolerationSeconds: Plugin = {
  name: 'DefaultTolerationSeconds',
  handles: [{ operations: ['CREATE', 'UPDATE'], group: '', resources: ['pods'] }],
  admit(_context, { operation, object }) {
    const { spec } = object as Pod
    const tolerations = defaultTolerations(spec.tolerations)
    if (operation === 'CREATE' || (tolerations !== spec.tolerations && tolerations.length > 0)) spec.tolerations = [...tolerations]
  }
}
