// Selects the controller that gives claims a cloud's disks, in place of directories on their nodes.

export const withCloudDisks = (controllers: readonly string[]): string[] => [
  ...controllers,
  'cloud-disk-controller',
  '-local-path-provisioner'
]
