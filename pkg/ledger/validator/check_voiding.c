/* The rules of voiding, and of the dates that it relies on: W1 to W5 in docs/internals/chain-format.md. */
#include "validator/validator_internal.h"

#include "codec/json.h"
#include "validator/rotation.h"
#include "validator/upgrade.h"
#include "validator/voiding.h"

/* *out is INT64_MAX below the level. */
static int read_level_time(struct validator *v, int64_t *out_us, struct err *err)
{
    struct state_object object;
    int rc = state_view_get(v->view, &upgrade_key, &object, err);
    *out_us = rc ? INT64_MAX : upgrade_voiding_since_us(&object);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* W1 */
static int check_level(const struct tx_output *output, const struct state_object *old, struct err *err)
{
    const struct state_object next = {.content = output->content, .content_len = output->content_len};
    if (output->op == TX_OUTPUT_PUT && output->encoding == TX_CONTENT_PLAIN &&
        upgrade_level_of(&next) > upgrade_level_of(old))
        return 0;
    return err_set(err, ERR_INVALID, "the feature level can only be raised");
}

/* W2. The other rules of validators report what is malformed. */
static int check_joined(const struct tx_output *output, const struct state_object *old, struct err *err)
{
    struct registry_validator before = {0}, after;
    if (output->op != TX_OUTPUT_PUT || (old && registry_read(&before, old)) ||
        registry_parse(&after, output->key.name, output->content, output->content_len, NULL) ||
        after.joined_us == before.joined_us)
        return 0;
    return err_set(err, ERR_STALE, "the time at which validator \"%s\" has joined cannot be changed",
                   after.name);
}

/* W3 */
static int check_lockable(const struct tx_output *output, const struct state_object *old, struct err *err)
{
    const struct resource_key *key = &output->key;
    bool locks_out =
        rotation_is_key(key) || (!strcmp(key->group, REGISTRY_GROUP) && !strcmp(key->resource, VOIDINGS));
    bool keeps = old && old->lock_len == output->lock_len && !memcmp(old->lock, output->lock, old->lock_len);
    if (keeps || (lock_has_keys(output->lock, output->lock_len) && !locks_out))
        return 0;
    return err_set(err, ERR_FORBIDDEN, "%s \"%s\" is forbidden: it cannot get a lock that cannot be voided",
                   key->resource, key->name);
}

static int origin_of_new_lock(struct validator *v, struct lock_origin *out, struct err *err)
{
    struct state_object object;
    int rc = state_view_get(v->view, &rotation_current_key, &object, err);
    json_auto_t *rotation = rc ? NULL : rotation_parse(&object, v->chain->id);
    *out = lock_origin_of_new(v->chain->registry_count, rotation_compromised_in(rotation));
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* W4. An honest node gets it wrong if the servers have changed, or a reorg has moved the lock. */
static int check_origin(struct validator *v, const struct tx_output *output, const struct state_object *old,
                        struct err *err)
{
    struct lock_origin origin = lock_origin_of(old);
    int rc = lock_has_keys(old->lock, old->lock_len) ? 0 : origin_of_new_lock(v, &origin, err);
    const struct lock_origin_text wanted = lock_origin_text(origin);
    size_t terms = 0, right = 0;
    for (size_t i = 0; i < output->term_count; i++)
        if (!strcmp(output->terms[i].name, LOCK_ORIGIN_TERM)) {
            terms++;
            right += !strcmp(output->terms[i].value, wanted.text);
        }
    if (rc || (terms == right && terms == (origin.servers > 0)))
        return rc;
    return err_set(err, ERR_STALE, "%s \"%s\" does not have the origin of its lock", output->key.resource,
                   output->key.name);
}

int validator_check_dates(struct validator *v, const struct tx_output *output, const struct state_object *old,
                          struct err *err)
{
    bool is_level = old && upgrade_is_key(&output->key), is_validator = registry_is_key(&output->key);
    int64_t level_us = INT64_MAX;
    int rc = is_level || is_validator || output->lock_len ? read_level_time(v, &level_us, err) : 0;
    if (rc || level_us == INT64_MAX)
        return rc;
    rc = is_level ? check_level(output, old, err) : is_validator ? check_joined(output, old, err) : 0;
    if (!rc && output->lock_len)
        rc = check_lockable(output, old, err);
    if (!rc && old && lock_has_keys(output->lock, output->lock_len))
        rc = check_origin(v, output, old, err);
    return rc;
}

/* W5 */
int validator_check_voiding(struct validator *v, const struct state_object *locked, struct err *err)
{
    const struct validator_chain *chain = v->chain;
    const struct lock_origin origin = lock_origin_of(locked);
    const struct voiding voiding = voiding_of(chain->id, &locked->key, origin.time_us);
    struct state_object object;
    int64_t level_us;
    int rc = read_level_time(v, &level_us, err)
                 ?: state_view_get(v->view, &(struct resource_key){REGISTRY_GROUP, VOIDINGS, "", voiding.name},
                                   &object, err)
                 ?: voiding_check_origin(origin, level_us, chain->registry, chain->registry_count, err);
    if (rc)
        return rc;
    json_auto_t *content = json_parse_without_nul(object.content, object.content_len, NULL);
    for (size_t i = 0; i < chain->registry_count; i++)
        if (!voiding_confirmation(content, &voiding, chain->registry[i].key))
            return err_set(err, ERR_FORBIDDEN, "the server \"%s\" has not confirmed that the lock is void",
                           chain->registry[i].name);
    return 0;
}
