/* See void.h. */
#include "void.h"

#include "chain/chain.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ledger/node_key.h"
#include "validator/voiding.h"

#include <sodium.h>

static int sign(json_t *request, const struct signing *s, const struct change *change, struct err *err)
{
    const struct resource_key key = target_key(change->target);
    int64_t time_us = json_int_or(0, change->before.answer, "lockedAtMicros");
    uint8_t secret[NODE_KEY_SIZE];
    if (!time_us)
        return err_set(err, ERR_FORBIDDEN, "the lock was made before the cluster had feature level %d",
                       PROGRAM_LEVEL_VOIDING);
    mem_auto char *dir = remote_data_dir(&s->remote, &s->connection);
    mem_auto char *path = mem_printf("%s/chain/node.key", dir);
    if (node_key_load(secret, path, err))
        return err_wrap(err, "that takes root on every server");
    const struct voiding voiding = voiding_of(change->before.chain_id, &key, time_us);
    voiding_confirm(request, &voiding, secret);
    sodium_memzero(secret, sizeof(secret));
    return 0;
}

int void_confirm(struct signing *s, const struct change *change, struct err *err)
{
    const struct resource_key key = target_key(change->target);
    json_auto_t *request = chain_json_key(&key), *answer = NULL;
    buf_auto struct buf holders = BUF_INIT;
    lock_describe(&holders, &change->before.lock.policy);
    if (sign(request, s, change, err) ||
        remote_ask(&s->remote, "POST", "/katena/v1/voidings", request, TARGET_TIMEOUT_S, &answer, err))
        return err_wrap(err,
                        "%s: the change lacks the signatures of these keys, and the lock cannot be voided",
                        buf_str(&holders));
    s->pending = json_array_size(json_at(answer, "missing")) > 0;
    if (s->pending)
        signing_report(s, change->target, "pending",
                       json_pack("{sO}", "missing", json_at(answer, "missing")));
    return 0;
}
