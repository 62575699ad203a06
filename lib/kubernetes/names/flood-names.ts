// The names of the actors that send a flood's requests.

export const flooderActor = 'root/flooder'
/** On each node that sends, this actor is at `NODE/flood-client`. */
export const floodClientActor = 'flood-client'
