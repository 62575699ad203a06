// Tests a device plugin that runs on the host. Pods request its devices as an extended resource.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as grpc from '@grpc/grpc-js'
import type { Test } from 'tap'
import {
  deviceCodec,
  deviceMethods,
  registerPath
} from '../../../lib/kubernetes/kubelet/plugins/device-plugins/messages.js'
import { podResourcesCodec, podResourcesMethods } from '../../../lib/kubernetes/kubelet/plugins/pod-resources-api.js'
import { skipUnlessUnixSockets } from '../../support/prerequisites.js'
import { until } from '../cli-cluster-harness.js'
import { kubeletRoots } from './csi-volumes.js'
import { GrpcPluginServer } from './grpc-plugin-server.js'
import type { ScenarioContext, WorkloadScenario } from './scenario.js'

const resource = 'example.com/dongle'
const node = 'worker-2'

interface AllocateRequest {
  readonly containerRequests: readonly { readonly devicesIds: readonly string[] }[]
}

function callUnary<T>(socket: string, path: string, request: Uint8Array, decode: (bytes: Uint8Array) => T): Promise<T> {
  const client = new grpc.Client(`unix:${socket}`, grpc.credentials.createInsecure())
  return new Promise((resolve, reject) =>
    client.makeUnaryRequest(path, Buffer.from, decode, request, (error, response) => {
      client.close()
      if (error) reject(error)
      else resolve(response as T)
    })
  )
}

interface ListPodResourcesResponse {
  readonly podResources: readonly {
    readonly name: string
    readonly containers: readonly { readonly devices: readonly { readonly deviceIds: readonly string[] }[] }[]
  }[]
}

const register = (socket: string, endpoint: string): Promise<unknown> => {
  const request = { version: 'v1beta1', endpoint, resourceName: resource }
  return callUnary(socket, registerPath, deviceCodec.encode('Register', request), bytes => bytes)
}

const podWithDevice = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 1,
    containers: [
      {
        name,
        image: 'busybox',
        command: ['sh', '-c', 'echo $DONGLE; cat /dongle; sleep 1000'],
        resources: { limits: { [resource]: '1' } }
      }
    ]
  }
})

async function run(t: Test, { cluster, kubectl, apply }: ScenarioContext): Promise<void> {
  const directory = join(kubeletRoots(cluster.dataDir), node, 'device-plugins')
  const hostPath = join(cluster.dataDir, 'dongle')
  writeFileSync(hostPath, 'it blinks\n')
  const server = new GrpcPluginServer()
  t.teardown(() => server.stop())
  server.serveUnary<AllocateRequest>(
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
  let sendDeviceList = (_list: object): void => undefined
  const listStreamOpened = new Promise<void>(resolve =>
    server.serveStream(deviceCodec, deviceMethods.list, write => {
      sendDeviceList = write
      resolve()
    })
  )
  await server.start(join(directory, 'dongle.sock'))
  await register(join(directory, 'kubelet.sock'), 'dongle.sock')
  await listStreamOpened
  const [one, two] = [
    { ID: 'a', health: 'Healthy' },
    { ID: 'b', health: 'Unhealthy' }
  ]
  sendDeviceList({ devices: [one, two] })
  const deviceCountArgs = [
    'get',
    'node',
    node,
    '-o',
    `jsonpath={.status.capacity.example\\.com/dongle} {.status.allocatable.example\\.com/dongle}`
  ]
  await until('the node reports the devices', async () => (await kubectl(...deviceCountArgs)) === '2 1')
  await apply(podWithDevice('first'))
  await kubectl('wait', 'pod/first', '--for=condition=Ready')
  await until('the first pod sees its device', async () => /^a\nit blinks$/m.test(await kubectl('logs', 'first')))
  await apply(podWithDevice('second'))
  sendDeviceList({ devices: [one, { ...two, health: 'Healthy' }] })
  await kubectl('wait', 'pod/second', '--for=condition=Ready')
  await until('the second pod gets the other device', async () => /^b$/m.test(await kubectl('logs', 'second')))
  const { path, request, answer: responseType } = podResourcesMethods.list
  const decode = (bytes: Uint8Array) => podResourcesCodec.decode<ListPodResourcesResponse>(responseType, bytes)
  const { podResources } = await callUnary(
    join(directory, '../pod-resources/kubelet.sock'),
    path,
    podResourcesCodec.encode(request, {}),
    decode
  )
  const assignments = podResources.flatMap(({ name, containers }) =>
    containers.flatMap(one => one.devices.map(({ deviceIds }) => [name, ...deviceIds]))
  )
  t.strictSame(
    assignments.sort(),
    [
      ['first', 'a'],
      ['second', 'b']
    ],
    'the pod resources API reports which pod has which device'
  )
  await kubectl('delete', 'pod', 'first', 'second')
  t.pass('the pods that hold devices can be deleted')
}

export const devicePlugin: WorkloadScenario = {
  name: 'device-plugin',
  title: 'pods receive the devices of a device plugin',
  skip: skipUnlessUnixSockets,
  run
}
