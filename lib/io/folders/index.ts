// folders: the port that makes and removes folders of the host.

export { type FoldersProtocol, foldersPort } from './protocol.js'
