// fail-pull: no node has the images of a pod, and their registry is down. As in such an outage, what runs goes on until it has to start anew.

import type { FaultKind } from '../kind.js'
import { untilOf } from '../words.js'
import { container, containersMeant, imposeOnPods, type OfContainer, podsRefusal, whomOf } from './pod-options.js'

export const failPull: FaultKind<'fail-pull', OfContainer> = {
  name: 'fail-pull',
  summary: 'make the image pulls of pods fail, also of pods yet to come',
  takes: 'future pod',
  options: { container },
  refusal: podsRefusal,
  impose: (conditions, aimed) => imposeOnPods(conditions, aimed, { effect: 'pull' }),
  done(aimed) {
    const { pods } = aimed.hit
    const runs = pods.some(pod => containersMeant(pod, aimed.fault).some(({ isRunning }) => isRunning))
    const note = runs ? '\nwhat runs goes on: roll it out or kill the pod to make it pull' : ''
    return `${whomOf(aimed)} fails to pull ${untilOf(aimed)}${pods.length === 0 ? '\nthere is no such pod yet' : note}`
  },
  sentence: ({ targets: [target] }) => `You make ${target} fail to pull its images`
}
