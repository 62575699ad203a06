// Allocates a buffer whose memory goes back to the system when it is freed.
//
// After glibc frees a block of up to 32 MiB, each of its arenas keeps up to twice that size for good (see
// M_MMAP_THRESHOLD in mallopt(3)). A larger block does not have this effect, and its unused pages take no memory.
// kabuki turns the behavior off only in the processes that it launches itself.

/**
 * Buffers up to this size are allocated normally, because loading a thread's code frees blocks of about this size
 * anyway.
 */
const smallBytesMax = 3 << 20
const mappedBytesMin = 33 << 20

export const allocateReleasable = (length: number): Uint8Array =>
  new Uint8Array(length <= smallBytesMax ? length : Math.max(length, mappedBytesMin)).subarray(0, length)
