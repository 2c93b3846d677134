/* See discover.h and discover_internal.h. */
#include "hardware/discover_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/names.h"

#include <ctype.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/auxv.h>

#if defined(__x86_64__)
#include <cpuid.h>

static void run_cpuid(uint32_t leaf, uint32_t subleaf, uint32_t out[CPUID_REGISTERS])
{
    uint32_t eax, ebx, ecx, edx;
    __cpuid_count(leaf, subleaf, eax, ebx, ecx, edx);
    memcpy(out, (uint32_t[]){eax, ebx, ecx, edx}, CPUID_REGISTERS * sizeof(*out));
}
#endif

struct hardware_host hardware_this_host(void)
{
    struct hardware_host host = {.root = ""};
#if defined(__x86_64__)
    uint32_t features[CPUID_REGISTERS];
    host.cpuid = run_cpuid;
    run_cpuid(1, 0, features);
    if (features[CPUID_ECX] & bit_OSXSAVE)
        __asm__ volatile("xgetbv" : "=a"(host.xcr0) : "c"(0) : "edx");
#elif defined(__aarch64__)
    host.hwcap[0] = getauxval(AT_HWCAP);
    host.hwcap[1] = getauxval(AT_HWCAP2);
#endif
    return host;
}

void hardware_put(const struct hardware_scan *scan, const char *value, const char *name_format, ...)
{
    struct name_faults faults = {.count = 0};
    char name[128]; /* a truncated name is too long to be valid */
    va_list args;
    va_start(args, name_format);
    vsnprintf(name, sizeof(name), name_format, args);
    va_end(args);
    if (name_check_label_value(&faults, name) && name_check_label_value(&faults, value))
        json_set_str(scan->labels, name, value);
}

void hardware_put_number(const struct hardware_scan *scan, uint32_t value, const char *name)
{
    json_object_set_new(scan->labels, name, json_sprintf("%u", value));
}

void hardware_put_if(const struct hardware_scan *scan, bool present, const char *name)
{
    if (present)
        json_set_str(scan->labels, name, "true");
}

void hardware_sanitize(char *text)
{
    for (; *text; text++)
        if (!isalnum((unsigned char)*text) && !strchr("-.", *text))
            *text = '_';
}

/* Has the signature of glob's error function. */
static int is_shortage(const char *path, int error)
{
    (void)path;
    return error == EMFILE || error == ENFILE || error == ENOMEM;
}

void hardware_note_errno(const struct hardware_scan *scan)
{
    *scan->failed |= is_shortage(NULL, errno);
}

struct hardware_line hardware_read(const struct hardware_scan *scan, const char *dir, const char *file)
{
    struct hardware_line line = {""};
    mem_auto char *path = mem_printf("%s%s/%s", scan->host->root, dir, file);
    FILE *stream = fopen(path, "re");
    if (!stream) {
        hardware_note_errno(scan);
        return line;
    }
    size_t len = fgets(line.text, sizeof(line.text), stream) ? strcspn(line.text, "\n") : 0;
    line.text[len] = '\0';
    fclose(stream);
    return line;
}

glob_t hardware_find(const struct hardware_scan *scan, const char *pattern)
{
    glob_t found = {0};
    mem_auto char *absolute = mem_printf("%s%s", scan->host->root, pattern);
    int rc = glob(absolute, 0, is_shortage, &found);
    *scan->failed |= rc && rc != GLOB_NOMATCH;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *relative = found.gl_pathv[i] + strlen(scan->host->root);
        memmove(found.gl_pathv[i], relative, strlen(relative) + 1);
    }
    return found;
}

size_t hardware_count(const struct hardware_scan *scan, const char *pattern)
{
    hardware_paths_auto glob_t found = hardware_find(scan, pattern);
    return found.gl_pathc;
}

bool hardware_any(const struct hardware_scan *scan, const char *pattern, const char *line_pattern)
{
    hardware_paths_auto glob_t found = hardware_find(scan, pattern);
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (!fnmatch(line_pattern, hardware_read(scan, "", found.gl_pathv[i]).text, 0))
            return true;
    return false;
}

json_t *hardware_discover(const struct hardware_host *host)
{
    static const char siblings[] = "/sys/bus/cpu/devices/*/topology/thread_siblings_list";
    json_auto_t *labels = json_object();
    bool failed = false;
    const struct hardware_scan scan = {host, labels, &failed};
    if (host->cpuid)
        hardware_scan_amd64(&scan);
    else if (host->hwcap[0])
        hardware_scan_arm64(&scan);
    if (hardware_count(&scan, siblings))
        hardware_put(&scan, hardware_any(&scan, siblings, "*[,-]*") ? "true" : "false",
                     "cpu-hardware_multithreading");
    hardware_scan_system(&scan);
    hardware_scan_devices(&scan);
    return failed ? NULL : json_incref(labels);
}
