// folders: the port that makes and removes folders of the host.

export * from './protocol.js'
