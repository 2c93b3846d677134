/* The labels of an amd64 processor. Features that nearly all of them have, such as SSE2, get none. */
#include "hardware/discover_internal.h"

#include "codec/json.h"

#include <stdlib.h>

#define BIT(n) (UINT32_C(1) << (n))
#define LEAF_HYPERVISOR 0x40000000
#define LEAF_EXTENDED 0x80000000
#define XCR0_AVX 0x06
#define XCR0_AVX512 0xe6

enum precondition { ALWAYS, WITH_OSXSAVE, WITH_AVX, WITH_AVX512, WITH_SVM, WITH_IBS, WITH_AMD };

static const struct {
    uint32_t leaf, subleaf;
    enum cpuid_register reg;
    enum precondition precondition;
    const char *names[32]; /* by bit */
} flags[] = {
    /* clang-format off */
    {1, 0, CPUID_EDX, ALWAYS, {[0] = "X87", [8] = "CMPXCHG8", [11] = "SYSEE", [24] = "FXSR",
     [25] = "FXSROPT"}},
    {1, 0, CPUID_ECX, ALWAYS, {[5] = "VMX", [22] = "MOVBE", [25] = "AESNI", [26] = "XSAVE",
     [27] = "OSXSAVE", [31] = "HYPERVISOR"}},
    {1, 0, CPUID_ECX, WITH_OSXSAVE, {[12] = "FMA3"}},
    {1, 0, CPUID_ECX, WITH_AVX, {[28] = "AVX"}},
    {7, 0, CPUID_EBX, ALWAYS, {[4] = "HLE", [11] = "RTM", [14] = "MPX", [19] = "ADX", [29] = "SHA"}},
    {7, 0, CPUID_EBX, WITH_AVX, {[5] = "AVX2"}},
    {7, 0, CPUID_EBX, WITH_AVX512, {[16] = "AVX512F", [17] = "AVX512DQ", [21] = "AVX512IFMA",
     [26] = "AVX512PF", [27] = "AVX512ER", [28] = "AVX512CD", [30] = "AVX512BW", [31] = "AVX512VL"}},
    {7, 0, CPUID_ECX, ALWAYS, {[5] = "WAITPKG", [7] = "CETSS", [8] = "GFNI", [9] = "VAES",
     [10] = "VPCLMULQDQ", [13] = "TME", [23] = "KEYLOCKER", [25] = "CLDEMOTE", [27] = "MOVDIRI",
     [28] = "MOVDIR64B", [29] = "ENQCMD"}},
    {7, 0, CPUID_ECX, WITH_AVX512, {[1] = "AVX512VBMI", [6] = "AVX512VBMI2", [11] = "AVX512VNNI",
     [12] = "AVX512BITALG", [14] = "AVX512VPOPCNTDQ"}},
    {7, 0, CPUID_EDX, ALWAYS, {[4] = "FSRM", [9] = "SRBDS_CTRL", [10] = "MD_CLEAR",
     [11] = "RTM_ALWAYS_ABORT", [14] = "SERIALIZE", [15] = "HYBRID_CPU", [16] = "TSXLDTRK",
     [18] = "PCONFIG", [20] = "CETIBT", [26] = "IBPB", [27] = "STIBP", [28] = "FLUSH_L1D",
     [29] = "IA32_ARCH_CAP", [30] = "IA32_CORE_CAP", [31] = "SPEC_CTRL_SSBD"}},
    {7, 0, CPUID_EDX, WITH_AVX512, {[8] = "AVX512VP2INTERSECT", [22] = "AMXBF16", [23] = "AVX512FP16",
     [24] = "AMXTILE", [25] = "AMXINT8"}},
    {7, 1, CPUID_EAX, ALWAYS, {[1] = "SM3_X86", [2] = "SM4_X86", [7] = "CMPCCXADD", [10] = "MOVSB_ZL",
     [11] = "STOSB_SHORT", [12] = "CMPSB_SCADBS_SHORT", [22] = "HRESET", [23] = "AVXIFMA", [26] = "LAM"}},
    {7, 1, CPUID_EAX, WITH_AVX, {[4] = "AVXVNNI"}},
    {7, 1, CPUID_EAX, WITH_AVX512, {[5] = "AVX512BF16", [19] = "WRMSRNS", [21] = "AMXFP16",
     [27] = "MSRLIST"}},
    {7, 1, CPUID_EDX, ALWAYS, {[4] = "AVXVNNIINT8", [5] = "AVXNECONVERT", [6] = "AMXTRANSPOSE",
     [7] = "AMXTF32", [8] = "AMXCOMPLEX", [10] = "AVXVNNIINT16", [14] = "PREFETCHI", [21] = "APX_F"}},
    {7, 2, CPUID_EDX, ALWAYS, {[0] = "PSFD", [1] = "IDPRED_CTRL", [2] = "RRSBA_CTRL", [4] = "BHI_CTRL",
     [5] = "MCDT_NO"}},
    {0xd, 1, CPUID_EAX, WITH_OSXSAVE, {[0] = "XSAVEOPT", [1] = "XSAVEC", [2] = "XGETBV1", [3] = "XSAVES"}},
    {0x12, 0, CPUID_EAX, ALWAYS, {[12] = "SGXPQC"}},
    {0x1e, 1, CPUID_EAX, WITH_AVX512, {[4] = "AMXFP8"}},
    {0x24, 0, CPUID_EBX, ALWAYS, {[16] = "AVX10_128", [17] = "AVX10_256", [18] = "AVX10_512"}},
    {0x80000001, 0, CPUID_ECX, ALWAYS, {[0] = "LAHF", [2] = "SVM", [6] = "SSE4A", [10] = "IBS",
     [22] = "TOPEXT"}},
    {0x80000001, 0, CPUID_ECX, WITH_AVX, {[11] = "XOP", [16] = "FMA4"}},
    {0x80000001, 0, CPUID_EDX, ALWAYS, {[11] = "SYSCALL", [30] = "AMD3DNOWEXT", [31] = "AMD3DNOW"}},
    {0x80000007, 0, CPUID_EBX, ALWAYS, {[0] = "MCAOVERFLOW", [1] = "SUCCOR", [2] = "HWA"}},
    {0x80000007, 0, CPUID_EDX, ALWAYS, {[9] = "CPBOOST"}},
    {0x80000008, 0, CPUID_EBX, ALWAYS, {[0] = "CLZERO", [1] = "MSRIRC", [3] = "INVLPGB", [4] = "RDPRU",
     [8] = "MCOMMIT", [9] = "WBNOINVD", [12] = "IBPB", [13] = "INT_WBINVD", [14] = "IBRS", [15] = "STIBP",
     [17] = "STIBP_ALWAYSON", [18] = "IBRS_PREFERRED", [19] = "IBRS_PROVIDES_SMP", [20] = "EFER_LMSLE_UNS",
     [21] = "TLB_FLUSH_NESTED", [23] = "PPIN", [24] = "SPEC_CTRL_SSBD", [27] = "CPPC", [28] = "PSFD"}},
    {0x8000000a, 0, CPUID_EDX, WITH_SVM, {[0] = "SVMNP", [1] = "LBRVIRT", [2] = "SVML", [3] = "NRIPS",
     [4] = "TSCRATEMSR", [5] = "VMCBCLEAN", [6] = "SVMFBASID", [7] = "SVMDA", [10] = "SVMPF",
     [12] = "SVMPFT"}},
    {0x8000001a, 0, CPUID_EAX, ALWAYS, {[0] = "FP128", [1] = "MOVU", [2] = "FP256"}},
    {0x8000001b, 0, CPUID_EAX, WITH_IBS, {[0] = "IBSFFV", [1] = "IBSFETCHSAM", [2] = "IBSOPSAM",
     [3] = "IBSRDWROPCNT", [4] = "IBSOPCNT", [5] = "IBSBRNTRGT", [6] = "IBSOPCNTEXT",
     [7] = "IBSRIPINVALIDCHK", [8] = "IBS_OPFUSE", [9] = "IBS_FETCH_CTLX", [10] = "IBS_OPDATA4",
     [11] = "IBS_ZEN4"}},
    {0x8000001f, 0, CPUID_EAX, WITH_AMD, {[0] = "SME", [1] = "SEV", [2] = "MSR_PAGEFLUSH", [3] = "SEV_ES",
     [4] = "SEV_SNP", [5] = "VMPL", [10] = "SME_COHERENT", [11] = "SEV_64BIT", [12] = "SEV_RESTRICTED",
     [13] = "SEV_ALTERNATIVE", [14] = "SEV_DEBUGSWAP", [15] = "IBS_PREVENTHOST", [16] = "VTE",
     [24] = "VMSA_REGPROT"}},
    {0x80000021, 0, CPUID_EAX, WITH_AMD, {[5] = "TSA_VERW_CLEAR", [23] = "AVX512BMM", [27] = "SBPB",
     [28] = "IBPB_BRTYPE", [29] = "SRSO_NO", [30] = "SRSO_USER_KERNEL_NO", [31] = "SRSO_MSR_FIX"}},
    {0x80000021, 0, CPUID_ECX, WITH_AMD, {[1] = "TSA_L1_NO", [2] = "TSA_SQ_NO"}},
    /* clang-format on */
};

/* The signatures of manufacturers and hypervisors. */
static const char *const vendors[][2] = {
    {"GenuineIntel", "Intel"},  {"AuthenticAMD", "AMD"},   {"HygonGenuine", "Hygon"},
    {"CentaurHauls", "VIA"},    {"VIA VIA VIA ", "VIA"},   {"ACRNACRNACRN", "acrn"},
    {"Apple VZ", "apple"},      {"bhyve bhyve ", "bhyve"}, {"KVMKVMKVM", "kvm"},
    {"Linux KVM Hv", "kvm"},    {"Microsoft Hv", "msvm"},  {"QNXQVMBSQG", "qnx"},
    {"SRESRESRESRE", "sre"},    {"TCGTCGTCGTCG", "qemu"},  {"VMwareVMware", "vmware"},
    {"XenVMMXenVMM", "xenhvm"},
};

/* 0 beyond the last leaf of a range, where the processor would repeat another leaf. */
static uint32_t query(const struct hardware_scan *scan, uint32_t leaf, uint32_t subleaf,
                      enum cpuid_register reg)
{
    uint32_t out[CPUID_REGISTERS];
    uint32_t first = leaf & (LEAF_HYPERVISOR | LEAF_EXTENDED);
    scan->host->cpuid(first, 0, out);
    if (leaf != first && leaf > out[CPUID_EAX])
        return 0;
    scan->host->cpuid(leaf, subleaf, out);
    return out[reg];
}

static bool has_all(uint32_t value, uint32_t bits)
{
    return (value & bits) == bits;
}

static struct hardware_line signature(const struct hardware_scan *scan, uint32_t leaf)
{
    struct hardware_line line = {""};
    bool in_order = leaf == LEAF_HYPERVISOR;
    uint32_t words[] = {query(scan, leaf, 0, CPUID_EBX),
                        query(scan, leaf, 0, in_order ? CPUID_ECX : CPUID_EDX),
                        query(scan, leaf, 0, in_order ? CPUID_EDX : CPUID_ECX)};
    memcpy(line.text, words, sizeof(words));
    return line;
}

static const char *vendor_of(const char *text)
{
    for (size_t i = 0; i < sizeof(vendors) / sizeof(*vendors); i++)
        if (!strcmp(text, vendors[i][0]))
            return vendors[i][1];
    return NULL;
}

static void scan_flags(const struct hardware_scan *scan, const char *vendor)
{
    uint32_t basic = query(scan, 1, 0, CPUID_ECX), extended = query(scan, LEAF_EXTENDED + 1, 0, CPUID_ECX);
    const bool holds[] = {
        [ALWAYS] = true,
        [WITH_OSXSAVE] = basic & BIT(27),
        [WITH_AVX] = (basic & BIT(28)) && has_all(scan->host->xcr0, XCR0_AVX),
        [WITH_AVX512] = has_all(scan->host->xcr0, XCR0_AVX512),
        [WITH_SVM] = extended & BIT(2),
        [WITH_IBS] = extended & BIT(10),
        [WITH_AMD] = !strcmp(vendor, "AMD"),
    };
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++) {
        uint32_t value =
            holds[flags[i].precondition] ? query(scan, flags[i].leaf, flags[i].subleaf, flags[i].reg) : 0;
        for (int bit = 0; bit < 32; bit++)
            if (flags[i].names[bit] && (value & BIT(bit)))
                hardware_put(scan, "true", "cpu-cpuid.%s", flags[i].names[bit]);
    }
    hardware_put_if(scan, has_all(query(scan, 0x19, 0, CPUID_EBX), BIT(0) | BIT(2)), "cpu-cpuid.KEYLOCKERW");
    uint32_t avx10 = query(scan, 0x24, 0, CPUID_EBX) & 0xff;
    if (avx10)
        hardware_put_number(scan, avx10, "cpu-cpuid.AVX10_VERSION");
}

/* The microarchitecture levels of the x86-64 psABI. Each includes those before it. */
static void scan_levels(const struct hardware_scan *scan)
{
    static const struct {
        uint32_t leaf1_ecx, leaf7_ebx, extended_ecx, xcr0;
    } levels[] = {
        {0},
        /* SSE3, SSSE3, CMPXCHG16B, SSE4.1, SSE4.2, POPCNT; LAHF */
        {BIT(0) | BIT(9) | BIT(13) | BIT(19) | BIT(20) | BIT(23), 0, BIT(0), 0},
        /* FMA, MOVBE, OSXSAVE, AVX, F16C; BMI1, AVX2, BMI2; LZCNT */
        {BIT(12) | BIT(22) | BIT(27) | BIT(28) | BIT(29), BIT(3) | BIT(5) | BIT(8), BIT(5), XCR0_AVX},
        /* AVX-512 F, DQ, CD, BW, VL */
        {0, BIT(16) | BIT(17) | BIT(28) | BIT(30) | BIT(31), 0, XCR0_AVX512},
    };
    for (size_t i = 0; i < sizeof(levels) / sizeof(*levels); i++) {
        if (!has_all(query(scan, 1, 0, CPUID_ECX), levels[i].leaf1_ecx) ||
            !has_all(query(scan, 7, 0, CPUID_EBX), levels[i].leaf7_ebx) ||
            !has_all(query(scan, LEAF_EXTENDED + 1, 0, CPUID_ECX), levels[i].extended_ecx) ||
            !has_all(scan->host->xcr0, levels[i].xcr0))
            return;
        hardware_put(scan, "true", "cpu-cpuid.X86_64_V%zu", i + 1);
    }
}

/* The performance counters. If any event is marked as unavailable, that bitmap decides. */
static void scan_counters(const struct hardware_scan *scan)
{
    static const char *const names[] = {"INSTRUCTIONS", "CYCLES", "REFCYCLES", "TOPDOWN_SLOTS"};
    uint32_t unavailable = query(scan, 0xa, 0, CPUID_EBX), count = query(scan, 0xa, 0, CPUID_EDX) & 0x1f;
    uint32_t present = unavailable ? ~unavailable : count >= 3 ? BIT(count) - 1 : 0;
    uint32_t version = query(scan, 0xa, 0, CPUID_EAX) & 0xff;
    for (uint32_t i = 0; version && i < sizeof(names) / sizeof(*names); i++)
        if (present & BIT(i))
            hardware_put(scan, "true", "cpu-cpuid.PMU_FIXEDCOUNTER_%s", names[i]);
}

static void scan_model(const struct hardware_scan *scan, const char *vendor)
{
    uint32_t version = query(scan, 1, 0, CPUID_EAX), base = version >> 8 & 0xf;
    uint32_t family = base + (base == 0xf ? version >> 20 & 0xff : 0);
    uint32_t model = (version >> 4 & 0xf) | (base == 6 || base == 0xf ? version >> 12 & 0xf0 : 0);
    hardware_put(scan, vendor, "cpu-model.vendor_id");
    hardware_put_number(scan, family, "cpu-model.family");
    hardware_put_number(scan, model, "cpu-model.id");

    bool amd = !strcmp(vendor, "AMD");
    bool before_haswell = !strcmp(vendor, "Intel") && family == 6 && model < 0x3c;
    bool before_zen2 = amd && (family < 0x17 || (family == 0x17 && model < 0x31));
    hardware_put_if(scan, (before_haswell || before_zen2) && json_at(scan->labels, "cpu-cpuid.AVX"),
                    "cpu-cpuid.AVXSLOW");
    /* These are immune to transient scheduler attacks, but have no flag for that. */
    bool zen5 = family == 0x1a && (model < 0x50 || (model >= 0x60 && model < 0x80));
    hardware_put_if(scan, amd && (family < 0x19 || zen5), "cpu-cpuid.TSA_L1_NO");
    hardware_put_if(scan, amd && (family < 0x19 || zen5), "cpu-cpuid.TSA_SQ_NO");
}

static void scan_hypervisor(const struct hardware_scan *scan)
{
    struct hardware_line name = signature(scan, LEAF_HYPERVISOR);
    const char *known = json_at(scan->labels, "cpu-cpuid.HYPERVISOR") ? vendor_of(name.text) : "none";
    hardware_sanitize(name.text);
    hardware_put(scan, known ?: *name.text ? name.text : "unknown", "cpu-model.hypervisor");
}

static void scan_security(const struct hardware_scan *scan)
{
    enum { EPC_SECTION = 1, HYPERV_ISOLATION_TDX = 0xbe3 };
    static const char *const parameters[][2] = {
        {"/sys/module/kvm_intel/parameters/tdx", "cpu-security.tdx.enabled"},
        {"/sys/module/kvm_amd/parameters/sev", "cpu-security.sev.enabled"},
        {"/sys/module/kvm_amd/parameters/sev_es", "cpu-security.sev.es.enabled"},
        {"/sys/module/kvm_amd/parameters/sev_snp", "cpu-security.sev.snp.enabled"},
    };
    for (size_t i = 0; i < sizeof(parameters) / sizeof(*parameters); i++)
        hardware_put_if(scan, hardware_any(scan, parameters[i][0], "[1Y]"), parameters[i][1]);
    bool sgx =
        (query(scan, 7, 0, CPUID_EBX) & BIT(2)) && (query(scan, 0x12, 2, CPUID_EAX) & 0xf) == EPC_SECTION;
    bool tdx = !strcmp(signature(scan, 0x21).text, "IntelTDX    ") ||
               query(scan, LEAF_HYPERVISOR + 0xc, 0, CPUID_EBX) == HYPERV_ISOLATION_TDX;
    hardware_put_if(scan, sgx, "cpu-security.sgx.enabled");
    hardware_put_if(scan, tdx, "cpu-security.tdx.protected");
}

/* Only if all processors that are online have the same. */
static void scan_governor(const struct hardware_scan *scan)
{
    hardware_paths_auto glob_t policies = hardware_find(scan, SYSFS_CPU "/cpufreq/policy*");
    struct hardware_line common = {""};
    for (size_t i = 0; i < policies.gl_pathc; i++) {
        struct hardware_line own = hardware_read(scan, policies.gl_pathv[i], "scaling_governor");
        if (!*hardware_read(scan, policies.gl_pathv[i], "affected_cpus").text)
            continue;
        if (*common.text && strcmp(common.text, own.text) != 0)
            return;
        common = own;
    }
    if (*common.text)
        hardware_put(scan, common.text, "cpu-pstate.scaling_governor");
}

static void scan_power_states(const struct hardware_scan *scan)
{
    if (hardware_any(scan, SYSFS_CPU "/cpuidle/current_driver", "intel_idle")) {
        bool sleeps = hardware_any(scan, "/sys/module/intel_idle/parameters/max_cstate", "[1-9]*");
        hardware_put(scan, sleeps ? "true" : "false", "cpu-cstate.enabled");
    }
    struct hardware_line status = hardware_read(scan, SYSFS_CPU, "intel_pstate/status");
    struct hardware_line no_turbo = hardware_read(scan, SYSFS_CPU, "intel_pstate/no_turbo");
    if (!*status.text || !strcmp(status.text, "off"))
        return;
    hardware_put(scan, status.text, "cpu-pstate.status");
    if (*no_turbo.text)
        hardware_put(scan, *no_turbo.text == '0' ? "true" : "false", "cpu-pstate.turbo");
    if (!strcmp(status.text, "active"))
        scan_governor(scan);
}

/* Speed Select raises the base frequency of some cores above the nominal one. */
static void scan_speed_select(const struct hardware_scan *scan)
{
    hardware_paths_auto glob_t cpus = hardware_find(scan, "/sys/bus/cpu/devices/*/cpufreq");
    uint32_t nominal_mhz = query(scan, 0x16, 0, CPUID_EAX);
    for (size_t i = 0; nominal_mhz && i < cpus.gl_pathc; i++) {
        unsigned long khz = strtoul(hardware_read(scan, cpus.gl_pathv[i], "base_frequency").text, NULL, 10);
        hardware_put_if(scan, khz / 1000 > nominal_mhz, "cpu-power.sst_bf.enabled");
    }
}

void hardware_scan_amd64(const struct hardware_scan *scan)
{
    const char *vendor = vendor_of(signature(scan, 0).text) ?: "VendorUnknown";
    scan_flags(scan, vendor);
    scan_levels(scan);
    scan_counters(scan);
    scan_model(scan, vendor);
    scan_hypervisor(scan);
    scan_security(scan);
    scan_power_states(scan);
    scan_speed_select(scan);
}
