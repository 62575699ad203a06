// A fake etcd server that only reports a given version.

import { readFileSync } from 'node:fs'
import * as grpc from '@grpc/grpc-js'
import { ProtobufCodec, type ProtobufDescriptor } from '../../../../lib/runtime/protobuf/index.js'

export interface FakeEtcd {
  readonly url: string
  stop(): void
}

export async function fakeEtcd(version: string): Promise<FakeEtcd> {
  const descriptor = JSON.parse(
    readFileSync(new URL('../../../../resources/etcd.json', import.meta.url), 'utf8')
  ) as ProtobufDescriptor
  const codec = new ProtobufCodec(descriptor, { isKey: () => false })
  const path = '/etcdserverpb.Maintenance/Status'
  const response = codec.encode(descriptor.methods[path]?.response as string, {
    header: { clusterId: 1n },
    version,
    leader: 1n
  })
  const identity = (bytes: Buffer): Buffer => bytes
  const streams = { requestStream: false, responseStream: false }
  const codecs = {
    requestSerialize: identity,
    requestDeserialize: identity,
    responseSerialize: identity,
    responseDeserialize: identity
  }
  const server = new grpc.Server()
  server.addService({ status: { path, ...streams, ...codecs } }, {
    status: (_: unknown, callback: (error: null, response: Uint8Array) => void) => callback(null, Buffer.from(response))
  } as never)
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', grpc.ServerCredentials.createInsecure(), (error, port) =>
      error === null ? resolve(port) : reject(error)
    )
  )
  return { url: `http://127.0.0.1:${port}`, stop: () => server.forceShutdown() }
}
