/* See change.h. */
#include "change.h"

#include "key_file.h"

#include "base/file.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <sodium.h>
#include <sys/stat.h>

#define FILE_MAX (32 << 20)

void change_free(struct change *change)
{
    json_decref(change->target);
    json_decref(change->patch);
    json_decref(change->before.answer);
    json_decref(change->after.answer);
}

/* ---- verification ---- */

static bool decode_exactly(void *out, size_t len, const char *text)
{
    buf_auto struct buf bytes = BUF_INIT;
    if (!base64_decode(&bytes, text) || bytes.len != len)
        return false;
    memcpy(out, bytes.data, len);
    return true;
}

static bool is_target(const json_t *target, const json_t *object)
{
    const struct resource_key key = target_key(target);
    return json_equal(json_at(target, "kind"), json_at(object, "kind")) &&
           !strcmp(key.name, json_str_or_empty(object, "metadata", "name")) &&
           !strcmp(key.namespace, json_str_or_empty(object, "metadata", "namespace"));
}

static int read_side(struct change_side *side, const json_t *target, json_t *answer, struct err *err)
{
    buf_auto struct buf lock = BUF_INIT;
    uint8_t salt[LOCK_SALT_SIZE];
    json_decref(side->answer);
    *side = (struct change_side){.answer = json_incref(answer), .object = json_at(answer, "object")};
    if (!decode_exactly(side->chain_id, TX_ID_SIZE, json_str_or_empty(answer, "chain")) ||
        !decode_exactly(salt, sizeof(salt), json_str_or_empty(answer, "salt")) ||
        !base64_decode(&lock, json_str_or_empty(answer, "lock")) ||
        (lock.len && !lock_decode(&side->lock, lock.data, lock.len)))
        return err_set(err, ERR_CORRUPT, "the lock is malformed");
    side->locked = lock.len > 0;
    if (side->object && (!is_target(target, side->object) ||
                         (side->locked && !lock_matches(&side->lock, side->object, salt))))
        return err_set(err, ERR_CORRUPT, "the object does not match its lock, so nothing was signed");
    return 0;
}

static int read_after(struct change *change, json_t *answer, struct err *err)
{
    const struct lock *next = &change->after.lock;
    if (read_side(&change->after, change->target, answer, err))
        return err->code;
    if (!change->before.object || !change->after.object || !change->after.locked ||
        memcmp(next->revision, change->authorization.base, HASH_SIZE) != 0 ||
        memcmp(&next->policy, &change->authorization.policy, sizeof(next->policy)) != 0)
        return err_set(err, ERR_CORRUPT, "the proposed lock is not the requested one, so nothing was signed");
    return 0;
}

static void statement_of(const struct change *change, uint8_t out[LOCK_STATEMENT_SIZE])
{
    const struct resource_key key = target_key(change->target);
    lock_statement(out, change->before.chain_id, &key, &change->authorization, &change->after.lock);
}

int change_sign(struct change *change, const char *word, struct err *err)
{
    struct lock_authorization *authorization = &change->authorization;
    user_key_auto struct user_key key = {0};
    uint8_t statement[LOCK_STATEMENT_SIZE];
    if (key_file_read(&key, word, err))
        return err_wrap(err, "--key");
    if (!lock_may_sign(&change->before.lock.policy, authorization->action, key.public_key)) {
        buf_auto struct buf holders = BUF_INIT;
        lock_describe(&holders, &change->before.lock.policy);
        return err_set(err, ERR_FORBIDDEN, "--key: %s cannot sign this: the object is %s",
                       did_of(key.public_key).text, buf_str(&holders));
    }
    for (size_t i = 0; i < authorization->signature_count; i++)
        if (!memcmp(authorization->signatures[i].key, key.public_key, TX_KEY_SIZE))
            return 0;
    if (authorization->signature_count == LOCK_KEYS_MAX)
        return 0;
    struct lock_signature *signature = &authorization->signatures[authorization->signature_count++];
    statement_of(change, statement);
    memcpy(signature->key, key.public_key, TX_KEY_SIZE);
    crypto_sign_detached(signature->bytes, NULL, statement, sizeof(statement), key.secret);
    return 0;
}

/* ---- requests ---- */

static const char *encode_authorization(struct buf *out, const struct change *change)
{
    buf_auto struct buf bytes = BUF_INIT;
    lock_authorization_encode(&bytes, &change->authorization);
    base64_encode(out, bytes.data, bytes.len);
    return out->data;
}

int change_begin(struct change *change, struct remote *remote, struct err *err)
{
    static const char *const parameters[] = {"lock", "show", NULL};
    json_auto_t *answer = NULL;
    if (target_ask(remote, change->target, "GET", parameters, NULL, &answer, err))
        return err->code;
    if (strcmp(json_str_or_empty(answer, "kind"), "LockedObject") != 0)
        return err_set(err, ERR_METHOD,
                       "the server of this object does not know locks: upgrade all nodes to 0.8.0 or later, "
                       "and run `katena upgrade finish`");
    if (read_side(&change->before, change->target, answer, err))
        return err->code;
    change->patch = json_object();
    change->authorization =
        (struct lock_authorization){.action = LOCK_CHANGE, .policy = change->before.lock.policy};
    if (change->before.locked)
        lock_id(change->authorization.base, &change->before.lock);
    return 0;
}

int change_propose(struct change *change, struct remote *remote, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    const char *const parameters[] = {"lock", encode_authorization(&text, change), "dryRun", "All", NULL};
    json_auto_t *answer = NULL;
    return target_ask(remote, change->target, "PATCH", parameters, change->patch, &answer, err)
               ?: read_after(change, answer, err);
}

int change_submit(const struct change *change, struct remote *remote, struct err *err)
{
    const struct lock_authorization *authorization = &change->authorization;
    buf_auto struct buf text = BUF_INIT;
    bool final =
        !lock_action_ends(authorization->action) &&
        (!json_object_size(change->patch) ||
         memcmp(&authorization->policy, &change->before.lock.policy, sizeof(authorization->policy)) != 0);
    const char *const parameters[] = {"lock", encode_authorization(&text, change), "commit",
                                      final ? "irreversible" : "included", NULL};
    if (authorization->action != LOCK_DELETE)
        return target_ask(remote, change->target, "PATCH", parameters, change->patch, NULL, err);
    json_auto_t *options = json_pack("{ss}", "propagationPolicy", "Background");
    return target_ask(remote, change->target, "DELETE", parameters, options, NULL, err);
}

/* ---- files ---- */

int change_save(const struct change *change, const char *path, struct err *err)
{
    buf_auto struct buf authorization = BUF_INIT, text = BUF_INIT;
    json_auto_t *file =
        json_pack("{si sO sO sO sO* ss}", "katenaChange", 1, "target", change->target, "patch", change->patch,
                  "before", change->before.answer, "after", change->after.answer, "authorization",
                  encode_authorization(&authorization, change));
    json_dump_buf(&text, file);
    buf_putc(&text, '\n');
    return file_replace_durably(path, text.data, text.len, err);
}

static int read_change(struct change *change, const json_t *file, struct err *err)
{
    struct lock_authorization *authorization = &change->authorization;
    buf_auto struct buf bytes = BUF_INIT;
    uint8_t id[HASH_SIZE], statement[LOCK_STATEMENT_SIZE];
    if (json_int_or(0, file, "katenaChange") != 1 || !json_is_object(json_at(file, "patch")) ||
        !base64_decode(&bytes, json_str_or_empty(file, "authorization")) ||
        !lock_authorization_decode(authorization, bytes.data, bytes.len) ||
        (authorization->action != LOCK_CHANGE && !lock_action_ends(authorization->action)))
        return err_set(err, ERR_BAD_REQUEST, "it is not a change that waits for approval");
    bool ends = lock_action_ends(authorization->action);
    change->target = json_incref(json_at(file, "target"));
    /* The patch is sent with the approver's permissions, so it must not write anything that is not shown. */
    change->patch = ends ? json_object() : lock_protected(json_at(file, "patch"));
    if (read_side(&change->before, change->target, json_at(file, "before"), err) ||
        (!ends && read_after(change, json_at(file, "after"), err)))
        return err->code;
    lock_id(id, &change->before.lock);
    statement_of(change, statement);
    if (!change->before.locked || memcmp(id, authorization->base, HASH_SIZE) != 0 ||
        !lock_signatures_are_valid(authorization, statement))
        return err_set(err, ERR_CORRUPT, "its signatures are not valid for this change");
    return 0;
}

int change_load(struct change *change, const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    struct stat status;
    if (!stat(path, &status) && (!S_ISREG(status.st_mode) || status.st_size > FILE_MAX))
        return err_set(err, ERR_BAD_REQUEST, "%s is not a regular file of at most %d MiB", path,
                       FILE_MAX >> 20);
    if (file_read(&text, path, err))
        return err->code;
    json_auto_t *file = json_parse_stored(buf_str(&text), text.len, NULL);
    return read_change(change, file, err) ? err_wrap(err, "%s", path) : 0;
}
