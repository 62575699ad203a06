// Probes a cluster whose leading controller manager or scheduler fails.

import type { Experiment, Probes } from '../experiment.js'
import { leasePath, machineOfHolder } from '../planes/plane.js'
import {
  actions,
  createNode,
  electedRoles,
  faultOn,
  inApps,
  podSpecOf,
  pods,
  podsOf,
  toleratesAll,
  workloadOf
} from './objects.js'

/** Each role gets one piece of work, which needs no other role. */
const work = {
  'controller-manager': {
    create: (probe: Probes) => probe.send('POST', `${inApps}/replicasets`, workloadOf(probe, 'web'), { timeoutS: 1 }),
    isDone: async (probe: Probes) => (await podsOf(probe, 'web')).length > 0
  },
  scheduler: {
    create: (probe: Probes) =>
      probe.send('POST', pods, { metadata: { name: 'web' }, spec: podSpecOf(probe, toleratesAll) }, { timeoutS: 1 }),
    isDone: async (probe: Probes) => (await probe.get(`${pods}/web`))?.spec.nodeName !== undefined
  }
}

const ofLeader = electedRoles.flatMap(role =>
  actions.map(
    (action): Experiment => ({
      name: `${role}, ${action}`,
      nodes: 0,
      async run(probe) {
        await createNode(probe, 'plain')
        const before = await probe.get(leasePath(role))
        const leases = await probe.watch(
          `${leasePath(role).replace(/\/(kube-[a-z-]+)$/, '?watch=1&fieldSelector=metadata.name%3D$1')}`
        )
        let after = before
        const hasNewLeader = async () => {
          after = (await probe.get(leasePath(role), { timeoutS: 1 })) ?? after
          return ![before.spec.holderIdentity, '', undefined].includes(after.spec.holderIdentity)
        }
        await probe.inject(faultOn(action, `control-0/${role}`))
        const takeover = probe.when(hasNewLeader, 45)
        await probe.at(1)
        await probe.require('the work exists', async () => [201, 409].includes((await work[role].create(probe)).status))
        probe.record('waiting work is done', await probe.when(() => work[role].isDone(probe), 60))
        probe.record('the Lease changes hands', {
          after: await takeover,
          transitions: after.spec.leaseTransitions - before.spec.leaseTransitions,
          wasReleased: leases.events.some(({ object }) => !object.spec?.holderIdentity),
          durationS: after.spec.leaseDurationSeconds,
          // After a restart, either candidate can win.
          ...(action !== 'restart' && { machine: machineOfHolder(after) })
        })
        await probe.heal()
        await probe.at(14)
        const events = await probe.list(
          `/api/v1/namespaces/kube-system/events?fieldSelector=involvedObject.name%3Dkube-${role}`
        )
        probe.record('the old leader returns', {
          successorLeads:
            (await probe.get(leasePath(role), { timeoutS: 30 })).spec.holderIdentity === after.spec.holderIdentity,
          event: events.find(({ message }) => message === `${after.spec.holderIdentity} became leader`)?.reason
        })
      }
    })
  )
)

const overwritten: Experiment = {
  name: 'scheduler, Lease overwritten',
  nodes: 0,
  async run(probe) {
    const isBound = (name: string) => async () => (await probe.get(`${pods}/${name}`)).spec.nodeName !== undefined
    const create = (name: string) =>
      probe.request('POST', pods, { metadata: { name }, spec: podSpecOf(probe, toleratesAll) })
    await createNode(probe, 'plain')
    await probe.request('PATCH', leasePath('scheduler'), {
      spec: { holderIdentity: 'intruder', leaseDurationSeconds: 30 }
    })
    probe.mark()
    await probe.at(5)
    await create('early')
    probe.record('a pod before the renew deadline', await probe.when(isBound('early'), 14))
    await probe.at(14)
    await create('late')
    probe.record('a pod after the renew deadline', await probe.when(isBound('late'), 60))
  }
}

const deposed: Experiment = {
  name: 'controller-manager, long pause',
  nodes: 0,
  async run(probe) {
    await probe.request('POST', `${inApps}/replicasets`, workloadOf(probe, 'before'))
    await probe.require('its pod exists', async () => (await podsOf(probe, 'before')).length === 1)
    await probe.inject({ action: 'pause', target: 'control-0/controller-manager' })
    await probe.require(
      'the standby leads',
      async () => machineOfHolder(await probe.get(leasePath('controller-manager'))) === 'control-1'
    )
    await probe.plane.sleep(8)
    const watch = await probe.watch(`${pods}?watch=1`)
    const created = (app: string) =>
      watch.events.filter(({ type, object }) => type === 'ADDED' && object.metadata.labels.app === app).length
    const create = (name: string) =>
      probe.request('POST', `${inApps}/replicasets`, workloadOf(probe, name, { replicas: 3 }))
    await probe.heal()
    await probe.at(2)
    await create('early')
    await probe.at(16)
    await create('late')
    await probe.at(20)
    probe.record('two managers create pods', { early: created('early') > 3, late: created('late') > 3 })
    probe.record('the pods that remain', [(await podsOf(probe, 'early')).length, (await podsOf(probe, 'late')).length])
  }
}

export const leaderExperiments = [...ofLeader, overwritten, deposed]
