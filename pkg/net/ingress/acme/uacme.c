/* See uacme.h. */
#include "ingress/acme/uacme.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "ingress/acme/record.h"

#include <openssl/core_names.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <sodium.h>
#include <sys/stat.h>

#define TIMEOUT_US INT64_C(300000000)
#define OPTIONS_MAX 16
#define POINT_BYTES 32
#define ENCODED_MAX sodium_base64_ENCODED_LEN(POINT_BYTES, sodium_base64_VARIANT_URLSAFE_NO_PADDING)

/* ---- the account's key ---- */

char *uacme_new_key(void)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    BIO *out = BIO_new(BIO_s_mem());
    char *data = NULL;
    long len = key && PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL)
                   ? BIO_get_mem_data(out, &data)
                   : 0;
    char *pem = len ? mem_strndup(data, (size_t)len) : NULL;
    BIO_free(out);
    EVP_PKEY_free(key);
    return pem;
}

static char *encode(char out[ENCODED_MAX], const uint8_t bytes[POINT_BYTES])
{
    return sodium_bin2base64(out, ENCODED_MAX, bytes, POINT_BYTES, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

char *uacme_thumbprint(const char *pem)
{
    char no_password[] = "", curve[32] = "", x[ENCODED_MAX], y[ENCODED_MAX];
    uint8_t point[1 + (2 * POINT_BYTES)], digest[SHA256_DIGEST_LENGTH];
    size_t len = 0;
    BIO *in = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, no_password);
    const bool usable =
        key && EVP_PKEY_get_group_name(key, curve, sizeof(curve), NULL) && !strcmp(curve, "prime256v1") &&
        EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof(point), &len) &&
        len == sizeof(point);
    EVP_PKEY_free(key);
    BIO_free(in);
    if (!usable)
        return NULL;
    mem_auto char *jwk = mem_printf("{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"%s\",\"y\":\"%s\"}",
                                    encode(x, point + 1), encode(y, point + 1 + POINT_BYTES));
    crypto_hash_sha256(digest, (const uint8_t *)jwk, strlen(jwk));
    return mem_strdup(encode(x, digest));
}

/* ---- the client ---- */

static int write_file(const struct uacme *u, const char *name, const char *text, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", u->dir, name);
    return file_replace(path, text, strlen(text), err);
}

/* uacme runs its hook as HOOK begin|done|failed TYPE ..., and /run is often mounted with noexec. So the hook
 * is the shell, and those words are scripts. */
static int prepare(const struct uacme *u, struct err *err)
{
    mem_auto char *private = mem_printf("%s/private", u->dir);
    tree_remove(u->dir);
    if (mkdir(u->dir, 0700) || mkdir(private, 0700))
        return err_set_errno(err, "cannot create %s", private);
    return write_file(u, "private/key.pem", u->account_key, err) ?: write_file(u, "begin", "[ \"$1\" = http-01 ]\n", err)
        ?: write_file(u, "done", "", err) ?: write_file(u, "failed", "", err);
}

/* arguments: an array of strings. */
static int run(const struct uacme *u, const char *command, const json_t *arguments, struct err *err)
{
    mem_auto char *program = subprocess_find("uacme");
    if (!program)
        return err_set(err, ERR_NOT_FOUND, "uacme is not installed: apt install uacme");
    const char *argv[OPTIONS_MAX + ACME_HOSTS_MAX] = {program,  "--confdir", ".",      "--yes",
                                                      "--type", "EC",        "--hook", "/bin/sh"};
    size_t count = 0;
    while (argv[count])
        count++;
    if (u->server) {
        argv[count++] = "--acme-url";
        argv[count++] = u->server;
    }
    argv[count++] = "--";
    argv[count++] = command;
    for (size_t i = 0; i < json_array_size(arguments) && i < ACME_HOSTS_MAX; i++)
        argv[count++] = json_or_empty_(json_array_get(arguments, i));
    const struct subprocess_call call = {
        .argv = argv, .dir = u->dir, .timeout_us = TIMEOUT_US, .cancel_fd = u->cancel_fd};
    return subprocess_run(&call, NULL, err);
}

int uacme_register(const struct uacme *u, struct err *err)
{
    json_auto_t *arguments = json_pack("[s]", u->email);
    int rc = prepare(u, err) ?: run(u, "new", arguments, err);
    if (rc == ERR_INVALID && strstr(err->message, "already exists"))
        rc = run(u, "update", arguments, err);
    tree_remove(u->dir);
    return rc ? err_wrap(err, "cannot register the account") : 0;
}

int uacme_issue(const struct uacme *u, const json_t *hosts, struct buf *chain, struct buf *key,
                struct err *err)
{
    const char *first = json_or_empty_(json_array_get(hosts, 0));
    mem_auto char *chain_path = mem_printf("%s/%s/cert.pem", u->dir, first),
                  *key_path = mem_printf("%s/private/%s/key.pem", u->dir, first);
    int rc = prepare(u, err) ?: run(u, "issue", hosts, err) ?: file_read(chain, chain_path, err) ?: file_read(key, key_path, err);
    tree_remove(u->dir);
    return rc;
}
