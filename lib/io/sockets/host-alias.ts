// The name and address at which pods reach the ports that `--allow-host-ports` lists.

/**
 * The address is the same in every cluster, so that a NetworkPolicy can name it. It is in the range that real
 * containers reserve.
 */
export const hostAlias = { name: 'host.kabuki.internal', address: '10.0.2.254' } as const
