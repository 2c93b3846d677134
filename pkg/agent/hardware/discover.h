/*
 * Detects the hardware of a host, under the names and with the values that Node Feature Discovery uses in its
 * default configuration. Reads files; any thread. What cannot be read is left out.
 */
#ifndef KATENA_HARDWARE_DISCOVER_H
#define KATENA_HARDWARE_DISCOVER_H

#include <jansson.h>
#include <stdint.h>

enum cpuid_register { CPUID_EAX, CPUID_EBX, CPUID_ECX, CPUID_EDX, CPUID_REGISTERS };

struct hardware_host {
    const char *root; /* the prefix of all paths; "" for this host */
    /* amd64: the instruction CPUID, and the register states that the kernel has enabled. */
    void (*cpuid)(uint32_t leaf, uint32_t subleaf, uint32_t out[CPUID_REGISTERS]);
    uint32_t xcr0;
    /* arm64, where cpuid is NULL: AT_HWCAP and AT_HWCAP2. */
    uint64_t hwcap[2];
};

struct hardware_host hardware_this_host(void);

/* A new object such as {"cpu-cpuid.AVX2": "true"}. Each member is a valid label without its prefix.
 * NULL: the process is out of memory or file descriptors. */
json_t *hardware_discover(const struct hardware_host *host);

#endif
