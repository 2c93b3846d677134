/*
 * Detects whether containerd needs a restart. It outlives katena, and reads some inputs only at its start:
 * its binary, its configuration, the proxy variables and the host's trusted CAs. Their fingerprint is stored
 * beside its pid file, for the next katena process to compare.
 */
#include "cri/containerd_internal.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/no_proxy.h"
#include "base/subprocess.h"

#include <dirent.h>
#include <stdlib.h>
#include <sys/stat.h>

/* Where Go looks for trusted CAs, unless SSL_CERT_FILE and SSL_CERT_DIR name other places. */
#define CA_FILES                                                                                  \
    "/etc/ssl/certs/ca-certificates.crt:/etc/pki/tls/certs/ca-bundle.crt:/etc/ssl/ca-bundle.pem:" \
    "/etc/pki/tls/cacert.pem:/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem:/etc/ssl/cert.pem"
#define CA_DIRS "/etc/ssl/certs:/etc/pki/tls/certs"

/* Not the whole environment: systemd and shells set variables that differ at each start. */
static const char *const variables[] = {"HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy",
                                        "NO_PROXY",   "no_proxy",   "PATH",        "TMPDIR",
                                        "GODEBUG",    "GOGC",       "GOMAXPROCS",  "GOMEMLIMIT"};

static void add_file(struct buf *out, const char *path)
{
    struct stat st;
    if (stat(path, &st) == 0 && S_ISREG(st.st_mode))
        buf_printf(out, "%s %jd %jd.%ld\n", path, (intmax_t)st.st_size, (intmax_t)st.st_ctim.tv_sec,
                   st.st_ctim.tv_nsec);
}

static void add_directory(struct buf *out, const char *dir)
{
    struct dirent **entries = NULL;
    int count = scandir(dir, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        mem_auto char *path = mem_printf("%s/%s", dir, entries[i]->d_name);
        add_file(out, path);
        free(entries[i]);
    }
    free(entries);
}

static void add_places(struct buf *out, const char *variable, const char *usual,
                       void (*add)(struct buf *, const char *))
{
    const char *named = getenv(variable);
    mem_auto char *places = mem_strdup(named && *named ? named : usual);
    for (char *rest = places, *place; (place = strsep(&rest, ":"));)
        add(out, place);
}

static void fingerprint_inputs(char out[FINGERPRINT_MAX], const struct containerd__paths *paths)
{
    buf_auto struct buf inputs = BUF_INIT;
    mem_auto char *binary = subprocess_find("containerd"), *config = containerd__read_file(paths->config);
    buf_puts(&inputs, config ?: "");
    add_file(&inputs, binary ?: "");
    for (size_t i = 0; i < sizeof(variables) / sizeof(*variables); i++) {
        const char *name = variables[i];
        mem_auto char *value =
            !strcasecmp(name, "NO_PROXY") ? no_proxy_value(name) : mem_strdup(getenv(name));
        buf_printf(&inputs, "%s=%s\n", name, value ?: "");
    }
    add_places(&inputs, "SSL_CERT_FILE", CA_FILES, add_file);
    add_places(&inputs, "SSL_CERT_DIR", CA_DIRS, add_directory);
    fingerprint(out, inputs.data, inputs.len);
}

/* A record that cannot be written costs one needless restart. */
void containerd__record_inputs(const struct containerd__paths *paths)
{
    char now[FINGERPRINT_MAX];
    fingerprint_inputs(now, paths);
    containerd__write_file(paths->inputs, now, 0600, NULL);
}

bool containerd__has_same_inputs(const struct containerd__paths *paths)
{
    char now[FINGERPRINT_MAX];
    mem_auto char *recorded = containerd__read_file(paths->inputs);
    fingerprint_inputs(now, paths);
    return recorded && !strcmp(recorded, now);
}
