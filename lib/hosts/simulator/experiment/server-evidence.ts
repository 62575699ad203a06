// A simulated container accepts calls on any port, and as soon as it runs. This file says when nothing in the manifests
// or the experiment shows that the real program would.

import { listenAfterAnnotation } from '../../../kubernetes/container-environment/index.js'
import type { Pod } from '../../../kubernetes/kinds/index.js'
import type { Experiment } from '../../../tools/chaos/experiment/index.js'
import {
  checksPort,
  listeningPortsOf,
  type ProbeDoubt,
  servingContainerOf,
  skippedStartupDoubt
} from '../../../tools/chaos/probe/index.js'

const startupDoubt = skippedStartupDoubt('add `simulator: { listenAfter: 3s }`')

export class ServerEvidence {
  readonly #initialUids: ReadonlySet<string | undefined>
  readonly #model: Experiment['simulator']

  /** `initialPods` are those that exist at the first call, whose start no probe measures. */
  constructor(initialPods: readonly Pod[], model: Experiment['simulator']) {
    this.#initialUids = new Set(initialPods.map(({ metadata }) => metadata.uid))
    this.#model = model
  }

  portProblemOf(pod: Pod, port: number): string | undefined {
    if (this.#model?.assumesPorts === true || listeningPortsOf(pod).includes(port)) return undefined
    return `the simulator cannot tell whether pod/${pod.metadata.name} listens on port ${port}: correct the Service's targetPort, or declare that containerPort`
  }

  startupDoubtsOf(pod: Pod, port: number): ProbeDoubt[] {
    const { uid, annotations } = pod.metadata
    const isModelled = (this.#model?.listenAfterMs ?? annotations?.[listenAfterAnnotation]) !== undefined
    return isModelled || this.#initialUids.has(uid) || checksPort(servingContainerOf(pod, port)) ? [] : [startupDoubt]
  }
}
