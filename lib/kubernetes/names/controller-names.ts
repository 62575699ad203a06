// Compares the names in `--controllers`.

/**
 * Ignores dashes and the word "controller", because some upstream names differ slightly from ours, such as
 * `garbage-collector-controller` and `endpointslice-mirroring-controller`.
 */
export const normalizeControllerName = (name: string): string => name.replaceAll(/-|controller/g, '')
