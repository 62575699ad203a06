// shell/node: the simulated shell: its language, processes, programs and terminal.

export { format, formatOf } from './programs/files/loop-devices.js'
