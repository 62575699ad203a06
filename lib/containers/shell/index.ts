// shell: the protocol of the port that runs the simulated shell.

export {
  type CalledProgram,
  type ContainerNeighbour,
  execOutputBytesMax,
  lastWordsBytesMax,
  type ProgramCall,
  type ProgramEnd,
  type ProvidedPlace,
  type ShellEntry,
  type ShellExec,
  type ShellExit,
  type ShellFiles,
  type ShellMount,
  type ShellOwner,
  type ShellProtocol,
  type ShellResult,
  type ShellRun,
  type ShellSignal,
  type ShellTalk,
  type ShellVolume,
  type ShellWrite,
  shellPort
} from './protocol.js'
