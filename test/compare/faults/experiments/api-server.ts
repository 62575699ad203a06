// Probes a cluster whose first API server fails or lags. The leading controller manager and scheduler use that server.

import { configMaps, type Experiment, inDefault, outcomeOf, summariesOf } from '../experiment.js'
import {
  actions,
  createConfigMap,
  createNode,
  faultOn,
  holdersOf,
  inApps,
  keptLeases,
  named,
  namesOf,
  podsOf,
  toleratesAll,
  workloadOf
} from './objects.js'

/** A graceful stop takes a minute while a watch is open. Noticing a partition can take almost as long. */
const faultS = { stop: 68, kill: 45, pause: 45, partition: 65, restart: 45 }

const ofFirstServer = actions.map(
  (action): Experiment => ({
    name: `API server, ${action}`,
    nodes: 0,
    async run(probe) {
      const status = async (method: string, path: string, body?: object) =>
        (await probe.send(method, path, body, { server: 0 })).status
      const isAlone = async () =>
        (await probe.get(`${inDefault}/endpoints/kubernetes`))?.subsets?.[0].addresses.length === 1
      const isBound = async () => (await podsOf(probe, 'web')).some(pod => pod.spec.nodeName !== undefined)
      await probe.require('both servers are listed', async () => !(await isAlone()))
      await createNode(probe, 'plain')
      const holders = await holdersOf(probe)
      const { resourceVersion } = (await createConfigMap(probe, 'first')).metadata
      await createConfigMap(probe, 'second')
      const watch = await probe.watch(`${configMaps}?watch=1&resourceVersion=${resourceVersion}`, 0)
      await probe.plane.sleep(1)
      await probe.inject(faultOn(action, 'control-0/apiserver'))
      const removal = probe.when(isAlone, 40)
      await probe.at(2)
      // A restarted server is back at some moment in these seconds.
      const requests =
        action === 'restart'
          ? undefined
          : Promise.all([
              status('GET', '/readyz'),
              status('GET', `${configMaps}?resourceVersion=0`),
              status('POST', `${inDefault}/secrets`, named('late'))
            ])
      await probe.require('the other server stores', async () =>
        [201, 409].includes((await probe.send('POST', configMaps, named('third'), { timeoutS: 1 })).status)
      )
      const replicaSet = workloadOf(probe, 'web', {}, toleratesAll)
      await probe.require('the ReplicaSet exists', async () =>
        [201, 409].includes((await probe.send('POST', `${inApps}/replicasets`, replicaSet, { timeoutS: 1 })).status)
      )
      probe.record('a new pod is bound', await probe.when(isBound, faultS[action]))
      if (requests !== undefined) probe.record('/readyz, a cached list and a write', await requests)
      probe.record('it leaves the Service', await removal)
      await probe.at(faultS[action])
      probe.record('an open watch', { end: watch.end, events: summariesOf(watch) })
      probe.record('leaders', await keptLeases(probe, holders))
      await probe.heal()
      await probe.require(
        'it serves again',
        async () =>
          (await status('GET', '/readyz')) === 200 && (await status('GET', `${configMaps}?resourceVersion=0`)) === 200
      )
      probe.record('a resumed watch', await probe.resume(resourceVersion, 0))
    }
  })
)

const lagging: Experiment = {
  name: 'API server, lagging',
  nodes: 0,
  async run(probe) {
    const send = async (path: string) => outcomeOf(await probe.send('GET', path, undefined, { server: 1, timeoutS: 8 }))
    await createConfigMap(probe, 'old', 0)
    await probe.plane.sleep(1)
    await probe.inject({ action: 'partition', target: 'control-1' })
    let version: string
    await probe.require('the other server stores', async () => {
      await probe.send('POST', configMaps, named('new'), { server: 0, timeoutS: 1 })
      version = (await probe.get(`${configMaps}/new`, { server: 0, timeoutS: 1 }))?.metadata.resourceVersion
      return version
    })
    const cached = await probe.get(`${configMaps}?resourceVersion=0`)
    probe.record('cached reads', { list: namesOf(cached), get: await send(`${configMaps}/new?resourceVersion=0`) })
    const watch = await probe.watch(`${configMaps}?watch=1&resourceVersion=${version}`)
    const [list, get, exact] = await Promise.all([
      send(`${configMaps}?resourceVersion=${version}`),
      send(`${configMaps}/new?resourceVersion=${version}`),
      send(`${configMaps}?resourceVersion=${version}&resourceVersionMatch=Exact`)
    ])
    probe.record('reads at a version that it lacks', { list, get })
    probe.record('an exact list at a version that it lacks', exact)
    await probe.heal()
    await createConfigMap(probe, 'newest', 0)
    await probe.when(() => watch.events.length > 0 || watch.end !== 'open', 40)
    probe.record('a watch from a version that it lacks', { end: watch.end, events: summariesOf(watch) })
  }
}

export const apiServerExperiments = [...ofFirstServer, lagging]
