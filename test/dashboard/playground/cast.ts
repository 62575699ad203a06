// Fixtures for the playground's tests. They use the actors of `kabuki sim` with the playground's cluster configuration.

import { playgroundShape } from '../../../lib/dashboard/playground/index.js'
import { cast as simulated } from '../../../lib/simulation/node/cluster-seed.js'

export const cast = {
  ...simulated,
  machines: simulated.plan(playgroundShape)
}

export const web = `apiVersion: apps/v1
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
