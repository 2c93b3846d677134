/* A bucket as a target, addressed by path. Endpoint and credentials are those of the options, and no others.
 */
#include "backup/target.h"

#include "base/hex.h"
#include "base/mem.h"
#include "https/https.h"

#include <sodium.h>
#include <string.h>

#define CONNECT_TIMEOUT_MS 10000
#define STALL_S 120 /* a slow line needs long for what the kernel has taken */
#define TRIES 3
#define PAGES_MAX (TARGET_NAMES_MAX / 1000)

struct s3 {
    struct target target;
    const struct backup_options *options;
    const atomic_bool *give_up;
    struct https_client *https;
    char *bucket; /* its URL */
    char *prefix; /* "" or "a/b/" */
};

/* The text of the next element of that name, the caller's; *at moves behind it. */
static char *next_element(const char **at, const char *name)
{
    mem_auto char *tag = mem_printf("<%s>", name);
    const char *start = strstr(*at, tag);
    if (!start)
        return NULL;
    start += strlen(tag);
    *at = strchrnul(start, '<');
    return mem_strndup(start, (size_t)(*at - start));
}

static char *element(const char *xml, const char *name)
{
    return next_element(&xml, name);
}

/* Our names have nothing that XML escapes. */
static void add_names(const char *xml, const char *tag, const char *prefix, json_t *names)
{
    size_t len = strlen(prefix);
    for (char *key; (key = next_element(&xml, tag)); free(key))
        if (!strncmp(key, prefix, len) && key[len] && !strchr("./", key[len]))
            json_object_setn_new(names, key + len, strcspn(key + len, "/"), json_true());
}

bool target_s3_read_list(const char *xml, const char *prefix, json_t *names, char **next)
{
    bool more = strstr(xml, "<IsTruncated>true<");
    *next = more ? element(xml, "NextContinuationToken") : NULL;
    add_names(xml, "Key", prefix, names);
    add_names(xml, "Prefix", prefix, names);
    return strstr(xml, "</ListBucketResult>") && (!more || *next);
}

static int refusal(const struct https_answer *answer, struct err *err)
{
    const char *xml = buf_str(&answer->body);
    mem_auto char *code = element(xml, "Code"), *message = element(xml, "Message");
    bool no_file = answer->status == 404 && code && !strcmp(code, "NoSuchKey");
    return err_set(err, no_file ? ERR_NOT_FOUND : ERR_UNAVAILABLE, "%d %.60s: %.200s", answer->status,
                   code ?: "", message ?: "refused");
}

/* out may be NULL. */
static int ask(struct s3 *s3, const char *method, const char *url, const struct buf *body, struct buf *out,
               struct err *err)
{
    const struct backup_options *o = s3->options;
    const struct https_options trust = {.ca.file = o->ca_file, .plain_too = true, .by_proxy = true};
    if (!s3->https && https_open(&s3->https, &trust, err))
        return err->code;
    uint8_t hash[crypto_hash_sha256_BYTES];
    char header[100] = "x-amz-content-sha256: ";
    crypto_hash_sha256(hash, (const uint8_t *)(body ? buf_str(body) : ""), body ? body->len : 0);
    hex_encode(header + strlen(header), hash, sizeof(hash));
    const char *const headers[] = {header, body ? "Content-Type: application/octet-stream" : NULL, NULL};
    const struct https_signer signer = {o->region ?: "us-east-1", "s3", o->access_key, o->secret_key};
    const struct https_request request = {.method = method,
                                          .url = url,
                                          .headers = headers,
                                          .body = body,
                                          .stall_s = STALL_S,
                                          .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                          .answer_max = TARGET_FILE_MAX,
                                          .signer = &signer,
                                          .give_up = s3->give_up};
    https_answer_auto struct https_answer answer = {0};
    int rc, tries = 0;
    do
        rc = https_do(s3->https, &request, &answer, err);
    while ((rc == ERR_CORRUPT || answer.status >= 500) && ++tries < TRIES);
    if (rc)
        err->code = ERR_UNAVAILABLE; /* says nothing of the file */
    if (rc || (answer.status / 100 != 2 && refusal(&answer, err)))
        return err_wrap(err, "%s %s", method, url);
    if (out)
        buf_append(out, buf_str(&answer.body), answer.body.len);
    return 0;
}

static int ask_file(struct target *target, const char *method, const char *name, const struct buf *body,
                    struct buf *out, struct err *err)
{
    struct s3 *s3 = (struct s3 *)target;
    mem_auto char *url = mem_printf("%s/%s%s", s3->bucket, s3->prefix, name);
    return ask(s3, method, url, body, out, err);
}

static int put(struct target *target, const char *name, const struct buf *bytes, struct err *err)
{
    return ask_file(target, "PUT", name, bytes, NULL, err);
}

static int get(struct target *target, const char *name, struct buf *out, struct err *err)
{
    return ask_file(target, "GET", name, NULL, out, err);
}

static int remove_file(struct target *target, const char *name, struct err *err)
{
    int rc = ask_file(target, "DELETE", name, NULL, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int list(struct target *target, const char *folder, json_t *names, struct err *err)
{
    struct s3 *s3 = (struct s3 *)target;
    mem_auto char *prefix = mem_printf("%s%s", s3->prefix, folder), *token = NULL;
    for (int page = 0; page < PAGES_MAX && json_object_size(names) < TARGET_NAMES_MAX; page++) {
        buf_auto struct buf url = BUF_INIT, xml = BUF_INIT;
        buf_puts(&url, s3->bucket);
        if (token)
            https_url_add(&url, "continuation-token", token);
        https_url_add(&url, "delimiter", "/");
        https_url_add(&url, "list-type", "2");
        https_url_add(&url, "prefix", prefix);
        int rc = ask(s3, "GET", url.data, NULL, &xml, err);
        if (rc)
            return rc == ERR_NOT_FOUND && !page ? 0 : rc;
        free(token);
        if (!target_s3_read_list(buf_str(&xml), prefix, names, &token))
            return err_set(err, ERR_UNAVAILABLE, "%s does not answer as S3 does", s3->bucket);
        if (!token)
            return 0;
    }
    return err_set(err, ERR_TOO_LARGE, "%s/%s has too many files", s3->bucket, prefix);
}

static void close_s3(struct target *target)
{
    struct s3 *s3 = (struct s3 *)target;
    https_close(s3->https);
    free(s3->bucket);
    free(s3->prefix);
    free(s3);
}

static const char *missing_slash(const char *text)
{
    return *text && text[strlen(text) - 1] != '/' ? "/" : "";
}

struct target *target_s3(const struct backup_options *options, const atomic_bool *give_up)
{
    const char *bucket = options->target + strlen(BACKUP_S3), *end = strchrnul(bucket, '/');
    const char *prefix = *end ? end + 1 : end;
    struct s3 *s3 = mem_alloc(sizeof(*s3));
    *s3 = (struct s3){.target = {put, get, remove_file, list, close_s3},
                      .options = options,
                      .give_up = give_up,
                      .bucket = mem_printf("%s%s%.*s", options->endpoint, missing_slash(options->endpoint),
                                           (int)(end - bucket), bucket),
                      .prefix = mem_printf("%s%s", prefix, missing_slash(prefix))};
    return &s3->target;
}
