// The DefaultTolerationSeconds plugin lets a pod stay on an unresponsive node for five minutes, unless the pod has its
// own tolerations for that.

import { defaultTolerations, type Pod } from '../../../kinds/index.js'
import type { AdmissionPlugin } from '../plugin.js'

export const defaultTolerationSeconds: AdmissionPlugin = {
  name: 'DefaultTolerationSeconds',
  handles: [{ operations: ['CREATE', 'UPDATE'], group: '', resources: ['pods'] }],
  admit(_context, { operation, object }) {
    const { spec } = object as Pod
    const tolerations = defaultTolerations(spec.tolerations)
    if (operation === 'CREATE' || (tolerations !== spec.tolerations && tolerations.length > 0))
      spec.tolerations = [...tolerations]
  }
}
