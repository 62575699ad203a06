// cli: how the commands print and read. Pure.

export { changesBetween } from './changes.js'
export { dataDirDefault, kabukiCommand, located, shellWord } from './command-line.js'
export { formatDuration, parseDuration } from './duration.js'
export { fitted, folded, listed } from './lines.js'
export { linksInWords } from './links.js'
export { renderOverview } from './overview.js'
export { refuseWindows } from './platform.js'
export {
  type ActorLine,
  type ClusterStatus,
  type JudgedStatus,
  type MachineStatus,
  type Problem,
  renderStatus,
  type ThreadLine
} from './status.js'
export { table } from './table.js'
