/* The labels of made-up hosts, and of the real one. */
#include "json_text.h"
#include "scratch.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "hardware/discover.h"

#include <sys/resource.h>
#include <sys/utsname.h>

#define CPU "sys/devices/system/cpu/"
#define PCI "sys/bus/pci/devices/"
#define USB "sys/bus/usb/devices/"
#define FILES(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Each file is "PATH CONTENT". Expects the sorted labels with a prefix, without it and without "=true". */
static void check(struct hardware_host host, const char *const *files, const char *prefix,
                  const char *expected)
{
    struct scratch root;
    scratch_make(&root);
    for (; *files; files++) {
        mem_auto char *path = mem_printf("%s/%s\n", root.path, *files);
        char *content = strchr(path, ' ');
        *content++ = '\0';
        for (char *slash = path; (slash = strchr(slash + 1, '/')); *slash = '/') {
            *slash = '\0';
            mkdir(path, 0700);
        }
        assert_int_equal(file_replace(path, content, strlen(content), NULL), 0);
    }
    host.root = root.path;
    json_auto_t *labels = hardware_discover(&host);
    scratch_remove(&root);
    buf_auto struct buf got = BUF_INIT;
    size_t count;
    mem_auto const char **names = json_sorted_keys(labels, &count);
    for (size_t i = 0; i < count; i++) {
        if (strncmp(names[i], prefix, strlen(prefix)) != 0)
            continue;
        buf_printf(&got, "%s%s", got.len ? " " : "", names[i] + strlen(prefix));
        if (strcmp(json_str_or_empty(labels, names[i]), "true") != 0)
            buf_printf(&got, "=%s", json_str_or_empty(labels, names[i]));
    }
    assert_string_equal(buf_str(&got), expected);
}

static const struct hardware_host no_cpu;

static void test_raspberry_pi_4(void **state)
{
    (void)state;
    check(
        (struct hardware_host){.hwcap = {0x887}},
        FILES("sys/devices/system/cpu/cpu0/regs/identification/midr_el1 0x00000000410fd083",
              "sys/bus/cpu/devices/cpu0/topology/thread_siblings_list 0",
              "proc/sys/kernel/osrelease 6.6.31+rpt-rpi-v8", "sys/block/mmcblk0/queue/rotational 0"),
        "",
        "cpu-cpuid.ASIMD cpu-cpuid.CPUID cpu-cpuid.CRC32 cpu-cpuid.EVTSTRM cpu-cpuid.FP "
        "cpu-hardware_multithreading=false cpu-model.family=15 cpu-model.hypervisor=none cpu-model.id=53379 "
        "cpu-model.vendor_id=ARM kernel-version.full=6.6.31_rpt-rpi-v8 storage-nonrotationaldisk");
    check((struct hardware_host){.hwcap = {0x80400000, 0x8000000200000002}}, FILES(NULL), "cpu-cpuid.",
          "PACG SVE SVE2 SVEEBF16");
}

/* Leaves beyond the last have all bits set. */
static void zen3_cpuid(uint32_t leaf, uint32_t subleaf, uint32_t out[CPUID_REGISTERS])
{
    static const uint32_t leaves[][1 + CPUID_REGISTERS] = {
        {0, 7, 0x68747541, 0x444d4163, 0x69746e65},
        {1, 0xa20f10, 0, 0x7ed8320b, 0x178bfbff},
        {7, 0, 0x219c97a9},
        {0x80000000, 0x80000001},
        {0x80000001, 0, 0, 0x65, 0x800},
    };
    memset(out, subleaf ? 0 : 0xff, CPUID_REGISTERS * sizeof(*out));
    for (size_t i = 0; !subleaf && i < sizeof(leaves) / sizeof(*leaves); i++)
        if (leaves[i][0] == leaf)
            memcpy(out, &leaves[i][1], CPUID_REGISTERS * sizeof(*out));
}

static void test_amd64(void **state)
{
    (void)state;
    struct hardware_host host = {.cpuid = zen3_cpuid, .xcr0 = 7};
    check(host, FILES(NULL), "cpu-model.", "family=25 hypervisor=none id=33 vendor_id=AMD");
    check(host, FILES(NULL), "cpu-cpuid.",
          "ADX AESNI AVX AVX2 CMPXCHG8 FMA3 FXSR FXSROPT LAHF MOVBE OSXSAVE SHA SSE4A SVM SYSCALL SYSEE "
          "X86_64_V1 X86_64_V2 X86_64_V3 X87 XSAVE");
    check(host, FILES("sys/module/kvm_amd/parameters/sev Y", "sys/module/kvm_amd/parameters/sev_es N"),
          "cpu-security.", "sev.enabled");
    check(host,
          FILES(CPU "intel_pstate/status active", CPU "intel_pstate/no_turbo 1",
                CPU "cpufreq/policy0/affected_cpus 0", CPU "cpufreq/policy0/scaling_governor powersave",
                CPU "cpufreq/policy1/scaling_governor performance"),
          "cpu-pstate.", "scaling_governor=powersave status=active turbo=false");
    check(host,
          FILES(CPU "cpuidle/current_driver intel_idle", "sys/module/intel_idle/parameters/max_cstate 9"),
          "cpu-cstate.", "enabled");
    host.xcr0 = 3; /* the kernel has disabled AVX */
    check(host, FILES(NULL), "cpu-cpuid.AV", "");
    check(host, FILES(NULL), "cpu-cpuid.X86_64_", "V1 V2");
}

static void test_devices(void **state)
{
    (void)state;
    check(no_cpu,
          FILES(PCI "a/class 0x030200", PCI "a/vendor 0x10de", PCI "a/sriov_totalvfs 16",
                PCI "b/class 0x020000", PCI "b/vendor 0x15b3"),
          "", "pci-0302_10de.present pci-0302_10de.sriov.capable rdma.capable");
    check(no_cpu,
          FILES(USB "1/idVendor 1a6e", USB "1/idProduct 089a", USB "1/bDeviceClass 00",
                USB "1/1.0/bInterfaceClass fe", USB "1/1.1/bInterfaceClass 03", USB "2/idVendor 046d",
                USB "2/idProduct 0825", USB "2/bDeviceClass ef", USB "2/2.0/bInterfaceClass 0e"),
          "", "usb-ef_046d_0825.present usb-fe_1a6e_089a.present");
    check(no_cpu,
          FILES("sys/bus/node/devices/node0 ", "sys/bus/node/devices/node1 ",
                "sys/bus/nd/devices/dax0/devtype nd_dax", "sys/class/net/eth0/device/sriov_totalvfs 8",
                "sys/class/net/eth0/device/sriov_numvfs 0", "sys/block/sda/queue/rotational 1",
                "proc/swaps Filename\n/swap file"),
          "", "memory-numa memory-nv.dax memory-nv.present memory-swap network-sriov.capable");
}

static void test_system(void **state)
{
    (void)state;
    check(
        no_cpu,
        FILES(
            "proc/sys/kernel/osrelease 6.1.0-9-amd64", "sys/fs/selinux/enforce 1",
            "boot/config-6.1.0-9-amd64 # CONFIG_NO_HZ is not set\nCONFIG_NO_HZ_FULL=y\nCONFIG_PREEMPT_RCU=y"),
        "kernel-",
        "config.NO_HZ_FULL selinux.enabled version.full=6.1.0-9-amd64 version.major=6 version.minor=1 "
        "version.revision=0");
    check(no_cpu, FILES("etc/os-release ID=ubuntu\nID_LIKE=debian\nVERSION_ID=\"24.04\""),
          "system-os_release.", "ID=ubuntu VERSION_ID=24.04 VERSION_ID.major=24 VERSION_ID.minor=04");
}

static void test_invalid_labels_are_left_out(void **state)
{
    (void)state;
    check(no_cpu,
          FILES("etc/os-release ID=a,b\nVERSION_ID=\xff", "proc/sys/kernel/osrelease +",
                "proc/swaps Filename", PCI "a/class 0x030000", PCI "a/vendor 0x/", PCI "b/class 0x030000"),
          "", "");
}

static void test_this_host(void **state)
{
    (void)state;
    const struct hardware_host host = hardware_this_host();
    json_auto_t *labels = hardware_discover(&host);
    struct utsname system;
    uname(&system);
    assert_memory_equal(json_str_or_empty(labels, "kernel-version.full"), system.release, 3);
#if defined(__x86_64__)
    assert_int_equal(!json_at(labels, "cpu-cpuid.AESNI"), !__builtin_cpu_supports("aes"));
    assert_int_equal(!json_at(labels, "cpu-cpuid.AVX2"), !__builtin_cpu_supports("avx2"));
    assert_int_equal(!json_at(labels, "cpu-cpuid.AVX512VNNI"), !__builtin_cpu_supports("avx512vnni"));
    assert_int_equal(!json_at(labels, "cpu-cpuid.SSE4A"), !__builtin_cpu_supports("sse4a"));
#elif defined(__aarch64__)
    assert_non_null(json_at(labels, "cpu-cpuid.ASIMD"));
#endif
}

static void test_a_scan_fails_without_descriptors(void **state)
{
    (void)state;
    const struct hardware_host host = hardware_this_host();
    struct rlimit limit;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, limit.rlim_max}), 0);
    json_auto_t *labels = hardware_discover(&host);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_null(labels);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_raspberry_pi_4),
    cmocka_unit_test(test_amd64),
    cmocka_unit_test(test_devices),
    cmocka_unit_test(test_system),
    cmocka_unit_test(test_invalid_labels_are_left_out),
    cmocka_unit_test(test_this_host),
    cmocka_unit_test(test_a_scan_fails_without_descriptors),
};
UNIT_MAIN(tests)
