// The names of the built-in DNS server.

/** The DNS actor belongs to no machine, so losing a node or a control plane machine does not stop lookups. */
export const dnsActor = 'root/dns'
/** The name of the DNS server's user, ClusterRole and ClusterRoleBinding. */
export const dnsUser = 'kabuki:dns'
/** The `managed-by` label value of the DNS server's EndpointSlice. */
export const dnsSliceManager = 'dns.kabuki.dev'
/** The Service `kube-dns` has this annotation while it points to a DNS server of the user. */
export const dnsReplacedAnnotation = 'kabuki.dev/dns-replaced'
