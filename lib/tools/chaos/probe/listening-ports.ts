// Reads from a pod's spec on which ports it listens. Where no program runs, this is the only evidence.

import type { Container, Pod } from '../../../kubernetes/kinds/index.js'
import { getOwn } from '../../../runtime/std/index.js'

/** Manifests often declare no port for these images. */
const defaultPorts: Readonly<Record<string, number>> = { nginx: 80, httpd: 80, redis: 6379 }

const allContainers = ({ spec }: Pick<Pod, 'spec'>): Container[] => [
  ...spec.containers,
  ...(spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
]

function portsOf({ image = '', ports = [], readinessProbe, livenessProbe, startupProbe }: Container): number[] {
  const probed = [readinessProbe, livenessProbe, startupProbe]
    .map(probe => (probe?.httpGet ?? probe?.tcpSocket ?? probe?.grpc)?.port)
    .filter(port => typeof port === 'number')
  const known = [...ports.map(({ containerPort }) => containerPort), ...probed]
  const repository = image.replace(/^(docker\.io\/)?(library\/)?/, '').replace(/[:@].*$/, '')
  const defaultPort = getOwn(defaultPorts, repository)
  return known.length > 0 || defaultPort === undefined ? known : [defaultPort]
}

/** Returns the ports that the containers declare or probe, or else the default ports of their images. */
export const listeningPortsOf = (pod: Pick<Pod, 'spec'>): number[] => allContainers(pod).flatMap(portsOf)
