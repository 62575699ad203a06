// The real I/O ports that a cluster's threads can use, by kind. Each is loaded when the first actor needs it.

import { immediatePort, type PortTable } from '../../runtime/threads/index.js'

export const ports: PortTable = {
  'client-sockets': async () => (await import('../../containers/pod-network/node/port.js')).loadClientSockets(),
  control: async () => (await import('../../io/control/node/port.js')).control,
  disk: immediatePort(async () => (await import('../../io/disk/node/port.js')).createDiskPort),
  dns: async () => (await import('../../io/dns/node/port.js')).loadDns(),
  folders: immediatePort(async () => (await import('../../io/driver-directories/node/port.js')).createFoldersPort),
  grpc: async () => (await import('../../io/grpc/node/port.js')).createGrpcPort,
  'grpc-client': async () => (await import('../../io/grpc-client/node/port.js')).createGrpcClientPort,
  'grpc-health': async () => (await import('../../io/grpc-health/node/port.js')).loadGrpcHealth(),
  http: async () => (await import('../../io/http/node/port.js')).createHttpPort,
  'local-grpc': async () => (await import('../../io/local-grpc/node/port.js')).createLocalGrpcPort,
  manifests: async () => (await import('../../io/text-files/node/port.js')).createTextFilesPort,
  module: async () => (await import('../../containers/js-module/node/port.js')).module,
  'named-files': immediatePort(
    async () => (await import('../../io/config-and-log-files/node/port.js')).createNamedFilesPort
  ),
  'pod-disk': async () => (await import('../../containers/runtime/node/port.js')).podDisk,
  process: immediatePort(async () => (await import('../../io/process/node/port.js')).createProcessPort),
  program: async () => (await import('../../containers/host-program/node/port.js')).program,
  resources: immediatePort(async () => (await import('../../io/resources/node/port.js')).createResourcesPort),
  router: async () => (await import('../../kubernetes/network/ingress-router/node/port.js')).router,
  runc: async () => (await import('../../containers/runc/node/port.js')).loadRunc(),
  // This I/O port is marked immediate, which lets its thread busy-wait, because it is harmless if the result of a hash
  // arrives a moment late.
  secrets: immediatePort(async () => (await import('../../io/crypto/node/port.js')).createCryptoPort),
  shell: async () => (await import('../../containers/shell/node/port.js')).loadShell(),
  sockets: async () => (await import('../../io/sockets/node/port.js')).loadSockets(),
  trace: async () => (await import('../../io/trace/node/port.js')).createTracePort
}
