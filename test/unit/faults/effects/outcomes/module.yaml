api:
  DNS: effect
  control plane: effect
  kube-proxy: effect
  kubelet: effect
  node: effect
corrupt-disk:
  control plane: effect
crash:
  label: effect
  pod: effect
cut:
  control plane: effect
  hostNetwork node: effect
  label: effect
  node: effect
  pod: effect
drift:
  control plane: components
  node: "warning: clock"
duplicate:
  control plane: "warning: components"
  hostNetwork node: "warning: UDP"
  label: "warning: UDP"
  node: "warning: UDP"
  pod: "warning: UDP"
exhaust:
  node: "warning: the shortage"
fail-disk:
  control plane: effect
fail-probe:
  label: effect
  pod: effect
fail-pull:
  label: effect
  pod: effect
fill-disk:
  control plane: effect
jump:
  control plane: components
  node: "warning: clock"
kill:
  DNS: components
  control plane: components
  hostNetwork node: effect
  hostNetwork pod: effect
  kube-proxy: components
  kubelet: components
  label: effect
  node: effect
  pod: effect
kill --power:
  DNS: effect
  control plane: effect
  hostNetwork node: effect
  kube-proxy: effect
  kubelet: effect
  node: effect
kill --stay-down:
  DNS: effect
  control plane: effect
  hostNetwork node: effect
  kube-proxy: effect
  kubelet: effect
  node: effect
lose:
  control plane: effect
  hostNetwork node: effect
  label: effect
  node: effect
  pod: effect
partition:
  control plane: effect
  hostNetwork node: effect
  label: effect
  node: effect
  pod: effect
pause:
  DNS: effect
  control plane: effect
  kube-proxy: effect
  kubelet: effect
  label: effect
  node: effect
  pod: effect
reorder:
  control plane: "warning: components"
  hostNetwork node: "warning: UDP"
  label: "warning: UDP"
  node: "warning: UDP"
  pod: "warning: UDP"
shutdown:
  control plane: effect
  node: effect
skew:
  control plane: components
  node: "warning: clock"
slow:
  control plane: effect
  hostNetwork node: effect
  label: effect
  node: effect
  pod: effect
slow-disk:
  control plane: effect
stop:
  control plane: effect
  kube-proxy: effect
  kubelet: effect
terminate:
  node: effect
