/* The labels of an arm64 processor. */
#include "hardware/discover_internal.h"

#include <stdlib.h>

/* The bits of AT_HWCAP and AT_HWCAP2, from the lowest up. */
static const char *const capabilities[2][64] = {
    {"FP",      "ASIMD", "EVTSTRM", "AES",   "PMULL",    "SHA1",   "SHA2", "CRC32",
     "ATOMICS", "FPHP",  "ASIMDHP", "CPUID", "ASIMDRDM", "JSCVT",  "FCMA", "LRCPC",
     "DCPOP",   "SHA3",  "SM3",     "SM4",   "ASIMDDP",  "SHA512", "SVE",  "ASIMDFHM",
     "DIT",     "USCAT", "ILRCPC",  "FLAGM", "SSBS",     "SB",     "PACA", "PACG"},
    {"DCPODP",    "SVE2",      "SVEAES",  "SVEPMULL",  "SVEBITPERM", "SVESHA3",  "SVESM4",
     "FLAGM2",    "FRINT",     "SVEI8MM", "SVEF32MM",  "SVEF64MM",   "SVEBF16",  "I8MM",
     "BF16",      "DGH",       "RNG",     "BTI",       "MTE",        "ECV",      "AFP",
     "RPRES",     "MTE3",      "SME",     "SMEI16I64", "SMEF64F64",  "SMEI8I32", "SMEF16F32",
     "SMEB16F32", "SMEF32F32", "SMEFA64", "WFXT",      "EBF16",      "SVEEBF16"},
};

static const struct {
    uint8_t code;
    const char *name;
} implementers[] = {
    {0x41, "ARM"},      {0x42, "Broadcom"}, {0x43, "Cavium"}, {0x44, "DEC"},  {0x46, "Fujitsu"},
    {0x49, "Infineon"}, {0x4d, "Motorola"}, {0x4e, "NVIDIA"}, {0x50, "AMCC"}, {0x51, "Qualcomm"},
    {0x56, "Marvell"},  {0x69, "Intel"},    {0xc0, "Ampere"},
};

void hardware_scan_arm64(const struct hardware_scan *scan)
{
    for (int word = 0; word < 2; word++)
        for (int bit = 0; capabilities[word][bit]; bit++)
            if (scan->host->hwcap[word] >> bit & 1)
                hardware_put(scan, "true", "cpu-cpuid.%s", capabilities[word][bit]);

    /* Always of the first core, so that the labels are stable on a chip with two kinds of cores. */
    uint32_t midr =
        (uint32_t)strtoul(hardware_read(scan, SYSFS_CPU, "cpu0/regs/identification/midr_el1").text, NULL, 16);
    const char *vendor = "VendorUnknown";
    for (size_t i = 0; i < sizeof(implementers) / sizeof(*implementers); i++)
        if (implementers[i].code == midr >> 24)
            vendor = implementers[i].name;
    hardware_put(scan, vendor, "cpu-model.vendor_id");
    hardware_put_number(scan, midr >> 16 & 0xff, "cpu-model.family");
    hardware_put_number(scan, midr & 0xffff, "cpu-model.id");
    hardware_put(scan, "none",
                 "cpu-model.hypervisor"); /* as Node Feature Discovery, which detects none here */
}
