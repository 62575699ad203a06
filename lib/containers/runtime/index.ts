// runtime: how a kubelet talks to a container runtime that is an actor.

export * from './protocol.js'
