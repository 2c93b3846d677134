/*
 * An S3 bucket as a backup target, with path-style addressing. Only the endpoint and credentials of the
 * options are used.
 *
 * A bucket with versioning keeps what is replaced or deleted. What this target has itself replaced or deleted
 * is freed at once; the rest is left to `purge`.
 */
#include "backup/target.h"

#include "backup/s3_xml.h"
#include "base/hex.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/url.h"
#include "blob/bandwidth.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "https/https.h"

#include <nettle/md5.h>
#include <sodium.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#define CONNECT_TIMEOUT_MS 10000
#define STALL_S 120 /* a slow line needs long for what the kernel has taken */
#define TRIES 7
#define FIRST_PAUSE_MS 250 /* doubled each time, and up to as much again by chance */
#define RETRY_AFTER_MAX_S 30
#define PAUSE_STEP_MS 50
#define PAGES_MAX (TARGET_NAMES_MAX / 1000)
#define FOLDERS_MAX 1000 /* whose last put is remembered; each day adds one */

struct s3 {
    struct target target;
    const struct backup_options *options;
    const atomic_bool *give_up;
    struct https_client *https;
    struct bandwidth_flow upload, download;
    char *bucket; /* its URL */
    char *prefix; /* "" or "a/b/" */

    char *version;       /* that the last answer has named; NULL: none */
    bool versioned;      /* some answer has named one */
    bool keeps_versions; /* it has refused to delete one, so only `purge` tries again */
    json_t *last_puts;   /* {FOLDER: {"key", "version"}} */
};

static void pace(const struct s3 *s3, struct bandwidth_flow *flow, size_t len)
{
    flow->n = s3->options->limited_by;
    for (size_t piece; flow->n && len && !*s3->give_up; len -= piece) {
        piece = bandwidth_piece(flow, len);
        bandwidth_spend(flow, piece);
    }
}

static void pace_upload(void *arg, size_t len)
{
    struct s3 *s3 = arg;
    pace(s3, &s3->upload, len);
}

/* ---- requests ---- */

static int refusal(const struct https_answer *answer, struct err *err)
{
    const char *xml = buf_str(&answer->body);
    mem_auto char *code = s3_xml_element(xml, "Code"), *message = s3_xml_element(xml, "Message");
    bool no_file = answer->status == 404 && code && !strcmp(code, "NoSuchKey");
    return err_set(err, no_file ? ERR_NOT_FOUND : ERR_UNAVAILABLE, "%d %.60s: %.200s", answer->status,
                   code ?: "", message ?: "refused");
}

static bool is_transient(int rc, const struct https_answer *answer)
{
    int status = answer->status;
    return rc == ERR_CORRUPT || status == 408 || status == 429 || (status >= 500 && status != 501);
}

/* False: it was given up. */
static bool back_off(const struct s3 *s3, int tries, int64_t retry_after_s)
{
    uint16_t chance;
    rand_bytes(&chance, sizeof(chance));
    int64_t least_ms = (int64_t)FIRST_PAUSE_MS << (tries - 1);
    int64_t pause_ms = MAX(least_ms + chance % least_ms, MIN(retry_after_s, RETRY_AFTER_MAX_S) * 1000);
    for (; pause_ms > 0 && !(s3->give_up && *s3->give_up); pause_ms -= PAUSE_STEP_MS)
        usleep(PAUSE_STEP_MS * 1000);
    return pause_ms <= 0;
}

static int send_patiently(struct s3 *s3, const struct https_request *request, struct https_answer *answer,
                          struct err *err)
{
    int rc, tries = 0;
    do
        rc = https_do(s3->https, request, answer, err);
    while (is_transient(rc, answer) && ++tries < TRIES && back_off(s3, tries, answer->retry_after_s));
    free(s3->version);
    s3->version = answer->header && *answer->header && strcmp(answer->header, "null") != 0
                      ? mem_strdup(answer->header)
                      : NULL;
    s3->versioned |= s3->version != NULL;
    return rc;
}

/* A bucket with Object Lock takes nothing without a checksum, and this one is known to all providers. */
static void put_md5_header(struct buf *header, const struct buf *body)
{
    struct md5_ctx context;
    uint8_t digest[MD5_DIGEST_SIZE];
    md5_init(&context);
    md5_update(&context, body->len, (const uint8_t *)buf_str(body));
    md5_digest(&context, sizeof(digest), digest);
    buf_puts(header, "Content-MD5: ");
    base64_encode(header, digest, sizeof(digest));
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
    char sha256[100] = "x-amz-content-sha256: ";
    buf_auto struct buf md5 = BUF_INIT;
    crypto_hash_sha256(hash, (const uint8_t *)(body ? buf_str(body) : ""), body ? body->len : 0);
    hex_encode(sha256 + strlen(sha256), hash, sizeof(hash));
    if (body)
        put_md5_header(&md5, body);
    const char *const headers[] = {sha256, md5.data, "Content-Type: application/octet-stream", NULL};
    const struct https_signer signer = {o->region ?: "us-east-1", "s3", o->access_key, o->secret_key};
    const struct https_request request = {.method = method,
                                          .url = url,
                                          .headers = headers, /* without a body they end before the second */
                                          .wanted_header = "x-amz-version-id",
                                          .body = body,
                                          .stall_s = STALL_S,
                                          .connect_timeout_ms = CONNECT_TIMEOUT_MS,
                                          .answer_max = TARGET_FILE_MAX,
                                          .signer = &signer,
                                          .pace = o->limited_by ? pace_upload : NULL,
                                          .pace_arg = s3,
                                          .give_up = s3->give_up};
    https_answer_auto struct https_answer answer = {0};
    int rc = send_patiently(s3, &request, &answer, err);
    if (rc)
        err->code = ERR_UNAVAILABLE; /* says nothing of the file */
    if (rc || (answer.status / 100 != 2 && refusal(&answer, err)))
        return err_wrap(err, "%s %s", method, url);
    if (out)
        buf_append(out, buf_str(&answer.body), answer.body.len);
    return 0;
}

static void put_key_url(struct buf *url, const struct s3 *s3, const char *key)
{
    mem_auto char *copy = mem_strdup(key);
    buf_puts(url, s3->bucket);
    for (char *rest = copy, *segment; (segment = strsep(&rest, "/"));) {
        buf_putc(url, '/');
        url_put_encoded(url, segment);
    }
}

static int ask_key(struct s3 *s3, const char *method, const char *key, const struct buf *body,
                   struct buf *out, struct err *err)
{
    buf_auto struct buf url = BUF_INIT;
    put_key_url(&url, s3, key);
    return ask(s3, method, url.data, body, out, err);
}

/* ---- versions ---- */

static int delete_version(struct s3 *s3, const char *key, const char *version, struct err *err)
{
    buf_auto struct buf url = BUF_INIT;
    put_key_url(&url, s3, key);
    https_url_add(&url, "versionId", version);
    int rc = ask(s3, "DELETE", url.data, NULL, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A key that is locked keeps no other from being freed. */
static int delete_versions(struct s3 *s3, json_t *stale, struct err *err)
{
    const char *key;
    json_t *versions;
    int failure = 0;
    json_object_foreach(stale, key, versions)
    {
        int rc = s3->give_up && *s3->give_up ? err_set(err, ERR_UNAVAILABLE, "the node is stopping") : 0;
        for (size_t i = 0; !rc && i < json_array_size(versions); i++)
            rc = delete_version(s3, key, json_string_value(json_array_get(versions, i)), err);
        failure = rc ?: failure;
    }
    return failure;
}

static int purge_prefix(struct s3 *s3, const char *prefix, int64_t before_us, struct err *err)
{
    mem_auto char *next = NULL;
    int failure = 0;
    for (int page = 0; page < PAGES_MAX && (!page || next); page++) {
        buf_auto struct buf url = BUF_INIT, xml = BUF_INIT;
        buf_puts(&url, s3->bucket);
        if (next)
            https_url_add(&url, "key-marker", next);
        https_url_add(&url, "prefix", prefix);
        https_url_add(&url, "versions", "");
        if (ask(s3, "GET", url.data, NULL, &xml, err))
            return err->code;
        free(next);
        json_auto_t *stale = s3_xml_stale_versions(buf_str(&xml), prefix, before_us, &next);
        if (!stale)
            return err_set(err, ERR_UNAVAILABLE, "%s does not list versions as S3 does", s3->bucket);
        failure = delete_versions(s3, stale, err) ?: failure;
    }
    return failure;
}

static int purge(struct target *target, const char *folder, int64_t before_us, struct err *err)
{
    struct s3 *s3 = (struct s3 *)target;
    mem_auto char *prefix = mem_printf("%s%s", s3->prefix, folder);
    s3->keeps_versions = false;
    return s3->versioned ? purge_prefix(s3, prefix, before_us, err) : 0;
}

/* ---- files ---- */

/* The files that are written again and again are the newest of their folders, and take turns. */
static void free_replaced(struct s3 *s3, const char *key)
{
    const char *slash = strrchr(key, '/');
    mem_auto char *folder = mem_strndup(key, slash ? (size_t)(slash - key) : 0);
    json_auto_t *last = json_incref(json_object_get(s3->last_puts, folder));
    const char *version = json_str(last, "version");
    if (json_object_size(s3->last_puts) >= FOLDERS_MAX)
        json_object_clear(s3->last_puts);
    json_object_set_new(s3->last_puts, folder, json_pack("{ss ss}", "key", key, "version", s3->version));
    if (version && !strcmp(key, json_str_or_empty(last, "key")) && strcmp(s3->version, version) != 0 &&
        !s3->keeps_versions)
        s3->keeps_versions = delete_version(s3, key, version, &(struct err){0});
}

static int put(struct target *target, const char *name, const struct buf *bytes, struct err *err)
{
    struct s3 *s3 = (struct s3 *)target;
    mem_auto char *key = mem_printf("%s%s", s3->prefix, name);
    int rc = ask_key(s3, "PUT", key, bytes, NULL, err);
    if (!rc && s3->version)
        free_replaced(s3, key);
    return rc;
}

static int get(struct target *target, const char *name, struct buf *out, struct err *err)
{
    struct s3 *s3 = (struct s3 *)target;
    mem_auto char *key = mem_printf("%s%s", s3->prefix, name);
    size_t before = out->len;
    int rc = ask_key(s3, "GET", key, NULL, out, err);
    pace(s3, &s3->download, out->len - before);
    return rc;
}

static int remove_file(struct target *target, const char *name, struct err *err)
{
    struct s3 *s3 = (struct s3 *)target;
    mem_auto char *key = mem_printf("%s%s", s3->prefix, name);
    int rc = ask_key(s3, "DELETE", key, NULL, NULL, err);
    if (!rc && s3->versioned && !s3->keeps_versions)
        s3->keeps_versions = purge_prefix(s3, key, INT64_MAX, &(struct err){0});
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
            return err_set(err, ERR_UNAVAILABLE, "%s does not respond like an S3 server", s3->bucket);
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
    free(s3->version);
    json_decref(s3->last_puts);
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
    *s3 = (struct s3){.target = {put, get, remove_file, list, close_s3, purge, NULL},
                      .options = options,
                      .give_up = give_up,
                      .last_puts = json_object(),
                      .download.direction = BANDWIDTH_RECEIVED,
                      .bucket = mem_printf("%s%s%.*s", options->endpoint, missing_slash(options->endpoint),
                                           (int)(end - bucket), bucket),
                      .prefix = mem_printf("%s%s", prefix, missing_slash(prefix))};
    return &s3->target;
}
