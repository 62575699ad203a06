// simulation/experiment: an experiment in a simulated cluster of its own, for the command and for browsers. Pure.

export { playExperiment } from './host.js'
