// Identifies the operating system. Code outside this folder asks for a capability, not for a system.

export const isWindows = process.platform === 'win32'

/** Whether namespaces, cgroups and `/proc` can exist. WSL 2 has a Linux kernel. */
export const hasLinuxKernel = process.platform === 'linux'
