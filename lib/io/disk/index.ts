// disk: the port for logs and files that outlive their actor.

export {
  type DiskProtocol,
  disk,
  type FilePart,
  filePartBytesMax,
  invalid,
  ioError,
  isFileName,
  type Mark,
  noSpace,
  type Segment,
  sectorBytes,
  someMark
} from './protocol.js'
export { diskPort } from './sim.js'
