// Formats the message of the Event `PortMoved`, which tells users where programs on the host can reach a Service.

import { remappedPortMessage, type SocketAddress, unavailableAddressMessage } from '../../io/sockets/index.js'
import type { ServiceListener } from './service-routing-rules.js'

export function formatPortMove(listener: ServiceListener, actual: SocketAddress): string {
  const isAddressUnavailable = actual.address !== listener.address
  return isAddressUnavailable
    ? unavailableAddressMessage(listener, actual)
    : remappedPortMessage(`Port ${listener.port}`, listener.port, listener.promised, actual)
}
