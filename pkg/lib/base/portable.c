/* See portable.h. */
#include "base/portable.h"

#include "base/child.h"
#include "base/mem.h"

#include <libgen.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SYSTEM_PATH "/usr/sbin:/usr/bin:/sbin:/bin"

/* All NULL if there is no bundle. */
static struct {
    char *commands;
    char *fallbacks; /* commands of which the host's own are preferred, such as iptables */
    char *system_path, *cni_dir, *shell, *ca_file;
} bundled;

/* The directory that has the bundle; NULL: none does. */
static char *find_prefix(void)
{
    static const char *const places[] = {"", "/lib/katena"};
    mem_auto char *self = mem_strdup(child_installed());
    const char *installed = dirname(dirname(self));
    for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
        mem_auto char *containerd = mem_printf("%s%s/libexec/katena/containerd", installed, places[i]);
        if (access(containerd, X_OK) == 0)
            return mem_printf("%s%s", installed, places[i]);
    }
    return NULL;
}

static void detect(void)
{
    mem_auto char *prefix = find_prefix();
    if (!prefix)
        return;
    bundled.commands = mem_printf("%s/libexec/katena", prefix);
    bundled.fallbacks = mem_printf("%s/libexec/fallback", prefix);
    bundled.system_path = mem_printf("%s:" SYSTEM_PATH ":%s", bundled.commands, bundled.fallbacks);
    bundled.cni_dir = mem_printf("%s/libexec/cni", prefix);
    bundled.shell = mem_printf("%s/libexec/busybox sh", prefix);
    mem_auto char *ca_file = mem_printf("%s/share/katena/ca-certificates.crt", prefix);
    bundled.ca_file = access(ca_file, F_OK) == 0 ? mem_strdup(ca_file) : NULL;
}

static bool has_bundle(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, detect);
    return bundled.commands != NULL;
}

const char *portable_system_path(void)
{
    return has_bundle() ? bundled.system_path : SYSTEM_PATH;
}

const char *portable_cni_dir(void)
{
    return has_bundle() ? bundled.cni_dir : "/usr/lib/cni";
}

const char *portable_shell(void)
{
    return has_bundle() ? bundled.shell : NULL;
}

static const char *host_ca_file(void)
{
    static const char *const of_hosts[] = {
        "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Alpine, Arch */
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora, RHEL */
        "/etc/ssl/ca-bundle.pem",                            /* openSUSE */
        "/etc/ssl/cert.pem",
    };
    for (size_t i = 0; i < sizeof(of_hosts) / sizeof(*of_hosts); i++)
        if (access(of_hosts[i], R_OK) == 0)
            return of_hosts[i];
    return NULL;
}

const char *portable_ca_file(void)
{
    return has_bundle() && bundled.ca_file ? host_ca_file() ?: bundled.ca_file : NULL;
}

void portable_set_environment(void)
{
    if (!has_bundle())
        return;
    const char *inherited = getenv("PATH") ?: "/usr/bin";
    if (!strstr(inherited, bundled.fallbacks)) {
        mem_auto char *path =
            mem_printf("%s:%s:" SYSTEM_PATH ":%s", bundled.commands, inherited, bundled.fallbacks);
        setenv("PATH", path, 1);
    }
    if (bundled.ca_file && !host_ca_file()) /* Go finds that by itself */
        setenv("SSL_CERT_FILE", bundled.ca_file, 0);
}
