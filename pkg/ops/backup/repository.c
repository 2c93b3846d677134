/* See repository.h. */
#include "backup/repository.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "chain/wire.h"
#include "codec/json.h"

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#define FORMAT 1
#define NONCE crypto_aead_xchacha20poly1305_ietf_NPUBBYTES
#define TAG crypto_aead_xchacha20poly1305_ietf_ABYTES
#define HEAD (1 + NONCE)
#define LENGTH 4
#define DIGITS 17
#define PATIENCE_US INT64_C(60000000)
#define PAUSE_S 3

int repository_check_node(const char *node, struct err *err)
{
    bool valid = *node && *node != '.' && !strchr(node, '/');
    return valid ? 0 : err_set(err, ERR_INVALID, "\"%s\" is not a valid node name", node);
}

void repository_open(struct repository *vault, const struct backup_options *options, const char *node,
                     const atomic_bool *give_up)
{
    int ready = sodium_init();
    assert(ready >= 0);
    *vault = (struct repository){.target = *options->target != '/' ? target_s3(options, give_up)
                                           : options->by_helper    ? target_helper(options->target, give_up)
                                                                   : target_folder(options->target, NULL),
                                 .node = node,
                                 .give_up = give_up};
    crypto_kdf_derive_from_key(vault->seal_key, BACKUP_KEY_SIZE, 1, "k-backup", options->key_bytes);
    crypto_kdf_derive_from_key(vault->chunk_key, BACKUP_KEY_SIZE, 2, "k-backup", options->key_bytes);
}

void repository_close(struct repository *vault)
{
    vault->target->close(vault->target);
    explicit_bzero(vault, sizeof(*vault));
}

int repository_may_go_on(const struct repository *vault, struct err *err)
{
    if (vault->give_up && *vault->give_up)
        return err_set(err, ERR_UNAVAILABLE, "the node is stopping");
    return vault->on_access ? vault->on_access(vault->on_access_arg, err) : 0;
}

int repository_put(struct repository *vault, const char *name, const void *bytes, size_t len, struct err *err)
{
    if (!vault->target)
        return vault->remote.put(vault->remote.arg, name, bytes, len, err);
    mem_auto char *path = mem_printf("%s/%s", vault->node, name);
    buf_auto struct buf file = BUF_INIT;
    uLongf packed = compressBound(len);
    if (HEAD + LENGTH + packed + TAG > TARGET_FILE_MAX)
        return err_set(err, ERR_TOO_LARGE, "%s is too large for a backup", path);
    buf_reserve(&file, HEAD + LENGTH + packed + TAG);
    uint8_t *head = (uint8_t *)file.data, *body = head + HEAD;
    *head = FORMAT;
    rand_bytes(head + 1, NONCE);
    wire_store_u32(body, (uint32_t)len);
    if (compress2(body + LENGTH, &packed, bytes, len, Z_BEST_SPEED) != Z_OK)
        return err_set(err, ERR_INTERNAL, "cannot compress %s", path);
    crypto_aead_xchacha20poly1305_ietf_encrypt(body, NULL, body, LENGTH + packed, (const uint8_t *)path,
                                               strlen(path), NULL, head + 1, vault->seal_key);
    file.len = HEAD + LENGTH + packed + TAG;
    return repository_may_go_on(vault, err) ?: vault->target->put(vault->target, path, &file, err);
}

static bool unseal(const struct repository *vault, const char *path, struct buf *file, struct buf *out)
{
    if (file->len < HEAD + LENGTH + TAG || *file->data != FORMAT)
        return false;
    uint8_t *head = (uint8_t *)file->data, *body = head + HEAD;
    if (crypto_aead_xchacha20poly1305_ietf_decrypt(body, NULL, NULL, body, file->len - HEAD,
                                                   (const uint8_t *)path, strlen(path), head + 1,
                                                   vault->seal_key))
        return false;
    uLongf len = wire_load_u32(body);
    if (len > TARGET_FILE_MAX)
        return false;
    buf_reserve(out, len + 1);
    if (uncompress((uint8_t *)out->data, &len, body + LENGTH, file->len - HEAD - LENGTH - TAG) != Z_OK)
        return false;
    out->data[out->len = len] = '\0';
    return true;
}

static int fetch(struct repository *vault, const char *path, struct buf *file, struct err *err)
{
    int64_t until_us = clock_mono_us() + PATIENCE_US;
    int rc = vault->target->get(vault->target, path, file, err);
    if (rc == ERR_UNAVAILABLE && vault->patient) {
        fprintf(vault->patient, "retrying for one minute: %s\n", err->message);
        fflush(vault->patient);
    }
    while (rc == ERR_UNAVAILABLE && vault->patient && clock_mono_us() < until_us) {
        sleep(PAUSE_S);
        buf_clear(file);
        rc = vault->target->get(vault->target, path, file, err);
    }
    return rc;
}

int repository_get(struct repository *vault, const char *name, struct buf *out, struct err *err)
{
    buf_clear(out);
    if (!vault->target)
        return repository_may_go_on(vault, err) ?: vault->remote.get(vault->remote.arg, name, out, err);
    mem_auto char *path = mem_printf("%s/%s", vault->node, name);
    buf_auto struct buf file = BUF_INIT;
    int rc = repository_may_go_on(vault, err) ?: fetch(vault, path, &file, err);
    if (!rc && !unseal(vault, path, &file, out))
        rc = err_set(err, ERR_CORRUPT, "%s of the backup is damaged, or was made with another backup-key",
                     path);
    return rc;
}

int repository_put_json(struct repository *vault, const char *name, const json_t *value, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, value);
    return repository_put(vault, name, text.data, text.len, err);
}

int repository_get_json(struct repository *vault, const char *name, json_t **out, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = repository_get(vault, name, &text, err);
    *out = rc ? NULL : json_parse_stored(text.data, text.len, err);
    return rc || *out ? rc : ERR_CORRUPT;
}

int repository_remove(struct repository *vault, const char *name, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", vault->node, name);
    return repository_may_go_on(vault, err) ?: vault->target->remove(vault->target, path, err);
}

int repository_list(struct repository *vault, const char *folder, json_t *names, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s/", vault->node, folder);
    return repository_may_go_on(vault, err) ?: vault->target->list(vault->target, path, names, err);
}

int repository_purge(struct repository *vault, int64_t before_us, struct err *err)
{
    mem_auto char *path = mem_printf("%s/", vault->node);
    return vault->target->purge ? vault->target->purge(vault->target, path, before_us, err) : 0;
}

int repository_nodes(struct repository *vault, json_t *names, struct err *err)
{
    int rc = vault->target->list(vault->target, "", names, err);
    json_object_del(names, "lost+found");
    return rc;
}

int repository_claim(struct repository *vault, const char *cluster, struct err *err)
{
    buf_auto struct buf owner = BUF_INIT;
    int rc = repository_get(vault, REPOSITORY_CLUSTER, &owner, err);
    if (rc == ERR_NOT_FOUND)
        return repository_put(vault, REPOSITORY_CLUSTER, cluster, strlen(cluster), err);
    if (!rc && strcmp(buf_str(&owner), cluster) != 0)
        rc = err_set(err, ERR_CONFLICT,
                     "the existing backup of %s belongs to another cluster: restore that cluster with "
                     "`katena restore`, or choose another backup location",
                     vault->node);
    return rc;
}

/* ---- numbers ---- */

struct repository_name repository_numbered(const char *folder, int64_t number)
{
    struct repository_name name;
    snprintf(name.text, sizeof(name.text), "%.50s/%0*" PRId64, folder, DIGITS, number);
    return name;
}

void numbers_free(struct numbers *numbers)
{
    free(numbers->at);
}

int repository_numbers(struct repository *vault, const char *folder, struct numbers *out, struct err *err)
{
    json_auto_t *names = json_object();
    size_t count;
    int rc = repository_list(vault, folder, names, err);
    if (rc)
        return rc;
    mem_auto const char **sorted = json_sorted_keys(names, &count);
    *out = (struct numbers){.at = mem_calloc(count + 1, sizeof(*out->at))};
    for (size_t i = 0; i < count; i++)
        if (strspn(sorted[i], "0123456789") == DIGITS && !sorted[i][DIGITS])
            out->at[out->count++] = strtoll(sorted[i], NULL, 10);
    return 0;
}

int64_t numbers_until(const struct numbers *numbers, int64_t limit)
{
    for (size_t i = numbers->count; i-- > 0;)
        if (numbers->at[i] <= limit)
            return numbers->at[i];
    return 0;
}

size_t numbers_expired(const struct numbers *times, int64_t keep_us)
{
    size_t n = 0;
    while (n + 2 < times->count && times->at[n + 1] <= times->at[times->count - 2] - keep_us)
        n++;
    return n;
}
