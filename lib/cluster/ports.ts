// The real I/O ports that a cluster's threads can use, by kind. Each is loaded when the first actor needs it.

import { immediate, type PortTable } from '../runtime/threads/index.js'

export const ports: PortTable = {
  'client-sockets': async () => (await import('../containers/pod-network/node/port.js')).loadClientSockets(),
  control: async () => (await import('../io/control/node/port.js')).control,
  disk: immediate(async () => (await import('../io/disk/node/port.js')).disk),
  dns: async () => (await import('../io/dns/node/port.js')).loadDns(),
  folders: immediate(async () => (await import('../io/folders/node/port.js')).folders),
  grpc: async () => (await import('../io/grpc/node/port.js')).grpc,
  'grpc-client': async () => (await import('../io/grpc-client/node/port.js')).grpcClient,
  'grpc-health': async () => (await import('../io/grpc-health/node/port.js')).loadGrpcHealth(),
  http: async () => (await import('../io/http/node/port.js')).http,
  'local-grpc': async () => (await import('../io/local-grpc/node/port.js')).localGrpc,
  manifests: async () => (await import('../io/text-files/node/port.js')).textFiles,
  module: async () => (await import('../containers/module/node/port.js')).module,
  'named-files': immediate(async () => (await import('../io/named-files/node/port.js')).namedFiles),
  'pod-disk': async () => (await import('../containers/runtime/node/port.js')).podDisk,
  process: immediate(async () => (await import('../io/process/node/port.js')).processUsage),
  program: async () => (await import('../containers/program/node/port.js')).program,
  resources: immediate(async () => (await import('../io/resources/node/port.js')).resources),
  router: async () => (await import('../kubernetes/network/ingress-router/node/port.js')).router,
  runc: async () => (await import('../containers/runc/node/port.js')).loadRunc(),
  // This port is marked immediate, which lets its thread busy-wait, because it is harmless if the result of a hash
  // arrives a moment late.
  secrets: immediate(async () => (await import('../io/crypto/node/port.js')).secrets),
  shell: async () => (await import('../containers/shell/node/port.js')).loadShell(),
  sockets: async () => (await import('../io/sockets/node/port.js')).loadSockets(),
  trace: async () => (await import('../io/trace/node/port.js')).trace
}
