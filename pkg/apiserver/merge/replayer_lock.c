/* See replayer_lock.h. */
#include "merge/replayer_lock.h"

#include "client/kube.h"
#include "codec/base64.h"
#include "lock/content.h"
#include "merge/survey.h"

static bool read_authorization(struct lock_authorization *out, const struct orphan_part *part)
{
    return lock_authorization_of(out, part->tx, (size_t)(part->output - part->tx->outputs));
}

bool orphan_lock_parameter(struct buf *out, const struct orphan_part *part)
{
    struct lock_authorization authorization;
    if (!read_authorization(&authorization, part))
        return false;
    const struct tx_input *input = orphan_direct_input(part->tx, &part->output->key);
    base64_encode(out, input->unlock, input->unlock_len);
    return true;
}

/* Whether the other side has done the same, as when one signed change was submitted on both sides. */
static bool is_done(const struct orphan_part *part, enum lock_action action, const struct state_object *state)
{
    const struct tx_output *output = part->output;
    return action != LOCK_DELETE && output->lock_len == state->lock_len &&
           (!state->lock_len || !memcmp(output->lock, state->lock, state->lock_len));
}

static const char *find_obstacle(const struct orphan_part *part,
                                 const struct lock_authorization *authorization, const json_t *current,
                                 const struct state_object *state)
{
    uint8_t id[HASH_SIZE];
    struct lock lock;
    bool locked = lock_decode(&lock, state->lock, state->lock_len);
    if (authorization->action == LOCK_CREATE && locked)
        return "the other side has locked the object too, and its lock stays";
    if (authorization->action == LOCK_CREATE)
        return lock_same_protected(part->orphan, current)
                   ? NULL
                   : "the other side has changed the object, so it is not locked";
    lock_id(id, &lock);
    return memcmp(id, authorization->base, HASH_SIZE) != 0
               ? "the change was signed for another version of the locked object"
               : NULL;
}

struct withdrawal {
    const struct orphan_part *part;
    const struct lock_policy *policy;
    bool found;
};

static void find_withdrawal(void *arg, uint64_t number, const struct tx *tx)
{
    struct withdrawal *search = arg;
    struct lock_authorization later;
    (void)number;
    if (tx->time_us > search->part->tx->time_us && !strcmp(tx->outputs[0].uid, search->part->output->uid) &&
        lock_authorization_of(&later, tx, 0))
        search->found |= lock_action_ends(later.action) ||
                         memcmp(&later.policy, search->policy, sizeof(later.policy)) != 0;
}

/* Whether a later orphan ends a new lock or changes its keys. Its signatures would not fit the rebased lock.
 */
static bool is_withdrawn(struct api_server *server, const struct orphan_part *part,
                         const struct lock_policy *policy)
{
    struct withdrawal search = {part, policy, false};
    struct err err;
    replayer_each(server, 0, UINT64_MAX, find_withdrawal, &search, &err);
    return search.found;
}

static void keep_propagation_policy(json_t *merged, const json_t *orphan)
{
    const char *name = kube_has_finalizer(orphan, "orphan") ? "orphan" : "foregroundDeletion";
    if (kube_has_finalizer(orphan, name) && !kube_has_finalizer(merged, "orphan") &&
        !kube_has_finalizer(merged, "foregroundDeletion"))
        json_array_append_new(json_array_ensure(json_at(merged, "metadata"), "finalizers"),
                              json_string(name));
}

const char *orphan_lock_decide(struct api_server *server, struct replay_decision *out,
                               const struct orphan_part *part, const json_t *current,
                               const struct state_object *state)
{
    struct lock_authorization authorization;
    *out = (struct replay_decision){.outcome = REPLAY_NOTHING};
    if (!read_authorization(&authorization, part) || authorization.action == LOCK_REENCRYPT)
        return "the locked object has changed";
    if (!current || strcmp(state->uid, part->output->uid) != 0)
        return lock_action_ends(authorization.action) ? NULL : "the object was deleted or replaced";
    if (is_done(part, authorization.action, state))
        return NULL;
    const char *obstacle = find_obstacle(part, &authorization, current, state);
    if (obstacle)
        return obstacle;
    if (authorization.action == LOCK_CREATE && is_withdrawn(server, part, &authorization.policy))
        return "the lock was removed or its keys were changed before it was final, so the object is not "
               "locked";
    if (!part->orphan) {
        out->outcome = REPLAY_REMOVE;
        return NULL;
    }
    /* The signatures cover all of an encrypted object. */
    bool whole = authorization.action == LOCK_CHANGE && part->kind->sealed;
    json_auto_t *merged = whole ? json_incref(part->orphan) : lock_combine(part->orphan, current);
    *out = (struct replay_decision){.outcome = REPLAY_PUT, .merged = json_deep_copy(merged)};
    if (authorization.action == LOCK_DELETE)
        keep_propagation_policy(out->merged, part->orphan);
    return NULL;
}
