// Tests a device plugin that runs on the host. Pods request its devices as an extended resource.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as grpc from '@grpc/grpc-js'
import type { Test } from 'tap'
import { deviceCodec, deviceMethods, registerPath } from '../../../lib/kubernetes/kubelet/plugins/device-plugins/messages.js'
import { podResourcesCodec, podResourcesMethods } from '../../../lib/kubernetes/kubelet/plugins/pod-resources.js'
import { until } from '../cluster.js'
import { kubeletRoots } from './driven-volumes.js'
import { HostServer } from './host-server.js'
import type { Place, Topic } from './topic.js'

const resource = 'example.com/dongle'
const node = 'worker-2'

interface Asked {
  readonly containerRequests: readonly { readonly devicesIds: readonly string[] }[]
}

function call<T>(socket: string, path: string, request: Uint8Array, read: (bytes: Uint8Array) => T): Promise<T> {
  const client = new grpc.Client(`unix:${socket}`, grpc.credentials.createInsecure())
  return new Promise((resolve, reject) =>
    client.makeUnaryRequest(path, Buffer.from, read, request, (error, answer) => {
      client.close()
      if (error) reject(error)
      else resolve(answer as T)
    })
  )
}

interface Told {
  readonly podResources: readonly {
    readonly name: string
    readonly containers: readonly { readonly devices: readonly { readonly deviceIds: readonly string[] }[] }[]
  }[]
}

const register = (socket: string, endpoint: string): Promise<unknown> => {
  const request = { version: 'v1beta1', endpoint, resourceName: resource }
  return call(socket, registerPath, deviceCodec.encode('Register', request), bytes => bytes)
}

const user = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [
      { name, image: 'busybox', command: ['sh', '-c', 'echo $DONGLE; cat /dongle; sleep 1000'], resources: { limits: { [resource]: '1' } } }
    ]
  }
})

async function play(t: Test, { cluster, kubectl, apply }: Place): Promise<void> {
  const directory = join(kubeletRoots(cluster.dataDir), node, 'device-plugins')
  const hostPath = join(cluster.dataDir, 'dongle')
  writeFileSync(hostPath, 'it blinks\n')
  const server = new HostServer()
  t.teardown(() => server.stop())
  server.serve<Asked>(
    deviceCodec,
    { allocate: deviceMethods.allocate },
    {
      Allocate: ({ containerRequests }) => ({
        containerResponses: containerRequests.map(({ devicesIds }) => ({
          envs: [{ key: 'DONGLE', value: devicesIds.join() }],
          mounts: [{ containerPath: '/dongle', hostPath, readOnly: true }]
        }))
      })
    }
  )
  let tell = (_list: object): void => undefined
  const listed = new Promise<void>(resolve =>
    server.tell(deviceCodec, deviceMethods.list, write => {
      tell = write
      resolve()
    })
  )
  await server.start(join(directory, 'dongle.sock'))
  await register(join(directory, 'kubelet.sock'), 'dongle.sock')
  await listed
  const [one, two] = [
    { ID: 'a', health: 'Healthy' },
    { ID: 'b', health: 'Unhealthy' }
  ]
  tell({ devices: [one, two] })
  const count = ['get', 'node', node, '-o', `jsonpath={.status.capacity.example\\.com/dongle} {.status.allocatable.example\\.com/dongle}`]
  await until('the node reports the devices', async () => (await kubectl(...count)) === '2 1')
  await apply(user('first'))
  await kubectl('wait', 'pod/first', '--for=condition=Ready')
  await until('the first pod sees its device', async () => /^a\nit blinks$/m.test(await kubectl('logs', 'first')))
  await apply(user('second'))
  tell({ devices: [one, { ...two, health: 'Healthy' }] })
  await kubectl('wait', 'pod/second', '--for=condition=Ready')
  await until('the second pod gets the other device', async () => /^b$/m.test(await kubectl('logs', 'second')))
  const { path, request, answer } = podResourcesMethods.list
  const read = (bytes: Uint8Array) => podResourcesCodec.decode<Told>(answer, bytes)
  const { podResources } = await call(join(directory, '../pod-resources/kubelet.sock'), path, podResourcesCodec.encode(request, {}), read)
  const given = podResources.flatMap(({ name, containers }) =>
    containers.flatMap(one => one.devices.map(({ deviceIds }) => [name, ...deviceIds]))
  )
  t.strictSame(
    given.sort(),
    [
      ['first', 'a'],
      ['second', 'b']
    ],
    'the pod resources API reports which pod has which device'
  )
  await kubectl('delete', 'pod', 'first', 'second')
  t.pass('the pods that hold devices can be deleted')
}

export const pluggedDevices: Topic = { name: 'plugged devices', play }
