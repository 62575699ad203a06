api:
  control plane: effect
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
  label: "warning: calls"
  node: effect
  pod: "warning: calls"
drift:
  control plane: components
  node: effect
duplicate:
  control plane: "warning: components"
  hostNetwork node: "warning: UDP"
  label: "warning: UDP"
  node: "warning: UDP"
  pod: "warning: UDP"
exhaust:
  node: effect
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
  node: effect
kill:
  control plane: components
  hostNetwork node: effect
  hostNetwork pod: effect
  kubelet: components
  label: effect
  node: effect
  pod: effect
kill --power:
  control plane: effect
  hostNetwork node: effect
  kubelet: effect
  node: effect
kill --stay-down:
  control plane: effect
  hostNetwork node: effect
  kubelet: effect
  node: effect
lose:
  control plane: effect
  hostNetwork node: effect
  label: "warning: calls"
  node: effect
  pod: "warning: calls"
partition:
  control plane: effect
  hostNetwork node: effect
  label: "warning: calls"
  node: effect
  pod: "warning: calls"
pause:
  control plane: effect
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
  node: effect
slow:
  control plane: effect
  hostNetwork node: effect
  label: "warning: calls"
  node: effect
  pod: "warning: calls"
slow-disk:
  control plane: effect
stop:
  control plane: effect
  kubelet: effect
terminate:
  node: effect
