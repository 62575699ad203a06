// Fixtures for the playground's tests. They use the actors of `kabuki sim` with the playground's cluster configuration.

import { clusterActors as simulated } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import {
  buildTopology,
  defaultClusterConfig,
  networkedEnvironment
} from '../../../../../lib/kubernetes/topology/index.js'
import { playgroundClusterConfig } from '../../../../../lib/tools/dashboard/playground/index.js'

export const playgroundActors = {
  ...simulated,
  machines: buildTopology({ ...defaultClusterConfig, ...playgroundClusterConfig }, networkedEnvironment).machines
}

export const webManifest = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 4
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers: [{ name: web, image: nginx }] # Any image will do.
`
