/* Kubeconfigs, the administrator's and others: one cluster, one user, one context, with everything embedded.
 */
#include "pki/pki_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/base64.h"

#include <libgen.h>
#include <string.h>
#include <time.h>

/* The value behind "key: " at the beginning of some line (after spaces), as a copy; NULL when there is none.
 * The files read here are those that kubeconfig_text wrote: a file of another make is replaced. */
static char *line_value(const char *text, const char *key)
{
    size_t n = strlen(key);
    for (const char *line = text; line; line = strchr(line, '\n')) {
        line += strspn(line, " \n");
        if (strncmp(line, key, n) == 0 && strncmp(line + n, ": ", 2) == 0)
            return mem_strndup(line + n + 2, strcspn(line + n + 2, "\r\n"));
        if (!*line)
            break;
    }
    return NULL;
}

static bool client_cert_valid(struct pki *pki, const char *base64, int64_t now_s)
{
    gnutls_datum_t in = {(unsigned char *)base64, (unsigned)strlen(base64)};
    gnutls_datum_t pem = {NULL, 0};
    if (gnutls_base64_decode2(&in, &pem) < 0)
        return false;
    struct buf text = BUF_INIT;
    buf_append(&text, pem.data, pem.size);
    gnutls_free(pem.data);
    gnutls_x509_crt_t cert;
    bool valid = false;
    if (pki_cert_import(&cert, &text, NULL) == 0) {
        valid = pki_cert_fresh(pki, cert, now_s);
        if (valid)
            pki_cert_keep(pki, cert);
        gnutls_x509_crt_deinit(cert);
    }
    buf_free(&text);
    return valid;
}

/* Releases before 0.11.0 wrote PKCS #8. */
static bool has_sec1_key(const char *text)
{
    mem_auto char *key = line_value(text, "client-key-data");
    buf_auto struct buf pem = BUF_INIT;
    bool is_sec1 = key && base64_decode(&pem, key) && strstr(buf_str(&pem), PKI_SEC1_LABEL);
    if (pem.data)
        explicit_bzero(pem.data, pem.len);
    return is_sec1;
}

static bool kubeconfig_valid(struct pki *pki, const char *text, const char *server_url, const char *name,
                             int64_t now_s)
{
    mem_auto char *context = line_value(text, "current-context");
    mem_auto char *server = line_value(text, "server");
    mem_auto char *ca = line_value(text, "certificate-authority-data");
    mem_auto char *cert = line_value(text, "client-certificate-data");
    buf_auto struct buf ca_base64 = BUF_INIT;
    pki_base64(&ca_base64, pki->ca_pem, strlen(pki->ca_pem));
    return server && ca && cert && context && strcmp(context, name) == 0 && strcmp(server, server_url) == 0 &&
           strcmp(ca, buf_str(&ca_base64)) == 0 && has_sec1_key(text) && client_cert_valid(pki, cert, now_s);
}

static void put_base64_line(struct buf *out, const char *key, const char *pem)
{
    buf_printf(out, "    %s: ", key);
    pki_base64(out, pem, strlen(pem));
    buf_putc(out, '\n');
}

/* name is what stands in the file: quoted, unless it is the default. */
static void kubeconfig_text(struct buf *out, const struct pki *pki, const char *server_url, const char *name,
                            const char *cert, const char *key)
{
    buf_printf(out, "apiVersion: v1\nkind: Config\nclusters:\n- name: %s\n  cluster:\n", name);
    buf_printf(out, "    server: %s\n", server_url);
    put_base64_line(out, "certificate-authority-data", pki->ca_pem);
    buf_printf(out, "contexts:\n- name: %s\n  context:\n    cluster: %s\n    user: %s\n", name, name, name);
    buf_printf(out, "current-context: %s\npreferences: {}\nusers:\n- name: %s\n  user:\n", name, name);
    put_base64_line(out, "client-certificate-data", cert);
    put_base64_line(out, "client-key-data", key);
}

int pki_write_kubeconfig(struct pki *pki, const char *path, const char *server_url, const char *name,
                         struct err *err)
{
    mem_auto char *dir_copy = mem_strdup(path);
    mem_auto char *file_copy = mem_strdup(path);
    mem_auto char *shown = name ? mem_printf("\"%s\"", name) : mem_strdup("katena");
    const char *dir = dirname(dir_copy);
    const char *file = basename(file_copy);
    buf_auto struct buf text = BUF_INIT;
    int code = pki_file_read(dir, file, &text, err);
    if (code && code != ERR_NOT_FOUND)
        return code;
    if (!code && kubeconfig_valid(pki, buf_str(&text), server_url, shown, clock_wall_us() / 1000000))
        return 0;
    mem_auto char *cert = NULL;
    mem_auto char *key = NULL;
    static const char *const groups[] = {"system:masters"};
    code = pki_issue_client(pki, "system:admin", groups, 1, PKI_CERT_LIFETIME_S, &cert, &key, err);
    if (code)
        return code;
    buf_clear(&text);
    kubeconfig_text(&text, pki, server_url, shown, cert, key);
    return pki_file_write(dir, file, text.data, text.len, err);
}

/* The CA alone, as it lies there. */
static int load_ca(struct pki *pki, struct err *err)
{
    struct buf text = BUF_INIT;
    int code = pki_file_read(pki->dir, "ca.key", &text, err);
    if (!code)
        code = pki_key_import(&pki->ca_key, &text, err);
    if (text.len)
        explicit_bzero(text.data, text.len);
    if (!code)
        code = pki_file_read(pki->dir, "ca.crt", &text, err);
    if (!code)
        code = pki_cert_import(&pki->ca, &text, err);
    if (!code)
        pki->ca_pem = mem_strdup(buf_str(&text));
    buf_free(&text);
    return code;
}

int pki_user_kubeconfig(const char *data_dir, const char *user, const char *const *groups, size_t group_count,
                        int64_t lifetime_s, struct buf *out, struct err *err)
{
    buf_auto struct buf own = BUF_INIT;
    int code = pki_file_read(data_dir, "kubeconfig", &own, err);
    if (code)
        return code;
    mem_auto char *server = line_value(buf_str(&own), "server"), *cert = NULL, *key = NULL;
    mem_auto char *name = line_value(buf_str(&own), "current-context");
    explicit_bzero(own.data, own.len);
    struct pki *pki = mem_zalloc(sizeof(*pki));
    pki->dir = mem_printf("%s/pki", data_dir);
    code = server && name ? load_ca(pki, err)
                          : err_set(err, ERR_CORRUPT, "%s/kubeconfig names no server", data_dir);
    if (!code)
        code = pki_issue_client(pki, user, groups, group_count, lifetime_s, &cert, &key, err);
    if (!code)
        kubeconfig_text(out, pki, server, name, cert, key);
    pki_close(pki);
    return code;
}
