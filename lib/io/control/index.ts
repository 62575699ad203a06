// control: the port by which an actor asks a running cluster what commands ask.

export * from './protocol.js'
