/* The rules of key locks: L1 to L9 in docs/internals/chain-format.md. */
#include "validator/validator_internal.h"

#include "base/hex.h"
#include "codec/json.h"
#include "lock/content.h"
#include "validator/upgrade.h"

#include <sodium.h>

/* An output that replaces a locked object, or locks one. */
struct step {
    struct validator *v;
    const struct tx *tx;
    const struct tx_output *output;
    const struct state_object *old;
    bool may_lock;
    bool was_locked, is_locked;
    struct lock from, to;
    struct lock_authorization authorization;
};

static int refuse(const struct step *s, const char *why, struct err *err)
{
    const struct resource_key *key = &s->output->key;
    buf_auto struct buf holders = BUF_INIT;
    lock_describe(&holders, &s->from.policy);
    return err_set(err, ERR_FORBIDDEN, "%s%s%s \"%s\" is forbidden: %s%s%s", key->resource,
                   *key->group ? "." : "", key->group, key->name, buf_str(&holders), holders.len ? ": " : "",
                   why);
}

/* *out is NULL if there is no such object, or it cannot be parsed. */
static int read_object(struct validator *v, const struct resource_key *key, json_t **out, struct err *err)
{
    struct state_object object;
    int rc = state_view_get(v->view, key, &object, err);
    *out = rc ? NULL : json_parse_stored(object.content, object.content_len, NULL);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static bool has_term(const struct tx_output *output)
{
    for (size_t i = 0; i < output->term_count; i++)
        if (!strcmp(output->terms[i].name, LOCK_TERM) && !strcmp(output->terms[i].value, LOCK_TERM_VALUE))
            return true;
    return false;
}

/* L2 */
static bool matches_its_lock(const struct step *s)
{
    const struct tx_output *output = s->output;
    uint8_t hash[HASH_SIZE];
    if (!has_term(output) || output->encoding != s->old->encoding || strcmp(output->uid, s->old->uid) != 0)
        return false;
    if (output->encoding == TX_CONTENT_SEALED) {
        lock_ciphertext_hash(hash, output->content_hash, output->rv_offset);
        return !memcmp(hash, s->to.ciphertext, HASH_SIZE);
    }
    if (rbac_is_policy_key(&output->key)) {
        /* RBAC ignores an object with U+0000, even in a free field. */
        json_auto_t *policy = json_parse_without_nul(output->content, output->content_len, NULL);
        if (!policy)
            return false;
    }
    json_auto_t *object = lock_parse(output->content, output->content_len, output->rv_offset);
    return sodium_is_zero(s->to.ciphertext, HASH_SIZE) && lock_matches(&s->to, object, NULL);
}

/* L3 */
static int check_unsigned(const struct step *s, struct err *err)
{
    struct lock migrated = s->from;
    bool migrates = memcmp(s->from.digest, s->to.digest, HASH_SIZE) != 0;
    memcpy(migrated.digest, s->to.digest, HASH_SIZE);
    if (migrates)
        lock_id(migrated.revision, &s->from);
    if (!s->was_locked || memcmp(&migrated, &s->to, sizeof(migrated)) != 0)
        return refuse(s, "the change is not signed", err);
    if (!migrates)
        return 0;
    buf_auto struct buf name = BUF_INIT;
    const struct resource_key key = lock_definition_key(&name, &s->output->key);
    json_auto_t *definition = NULL, *old = json_parse(s->old->content, s->old->content_len, NULL),
                *object = json_parse(s->output->content, s->output->content_len, NULL);
    int rc = read_object(s->v, &key, &definition, err);
    if (!rc && (s->output->encoding != TX_CONTENT_PLAIN || !lock_is_migration(old, object, definition)))
        rc = refuse(s, "the change is not signed", err);
    return rc;
}

static int check_container_stays(const struct step *s, const struct resource_key *key, struct err *err)
{
    json_auto_t *container = NULL;
    int rc = read_object(s->v, key, &container, err);
    bool goes = json_at(container, "metadata", "deletionTimestamp");
    for (size_t i = 0; i < s->tx->output_count; i++)
        goes |= !key_compare(&s->tx->outputs[i].key, key);
    return !rc && goes ? refuse(s, "its namespace or its CustomResourceDefinition is being deleted", err)
                       : rc;
}

/* L5 */
static int check_new_lock(const struct step *s, struct err *err)
{
    buf_auto struct buf name = BUF_INIT;
    struct resource_key namespace, definition = lock_definition_key(&name, &s->output->key);
    uint32_t level;
    int rc = upgrade_level_at(s->v->view, &level, err);
    if (rc)
        return rc;
    if (level < PROGRAM_LEVEL_LOCKS)
        return refuse(s, "locks require `katena upgrade finish`", err);
    if (s->old->lock_len || !lock_is_allowed(&s->output->key))
        return refuse(s, "it cannot be locked", err);
    if (!s->may_lock)
        return refuse(s, "locking requires the verb \"" LOCK_VERB "\"", err);
    if (key_parent(&namespace, &s->output->key))
        rc = check_container_stays(s, &namespace, err);
    return rc ?: check_container_stays(s, &definition, err);
}

static bool keeps_policy(const struct step *s)
{
    return !memcmp(&s->from.policy, &s->to.policy, sizeof(s->to.policy));
}

static const char lacks_signatures[] = "the change lacks the signatures of these keys";

static int check_recovery(const struct step *s, struct err *err)
{
    struct err why;
    int rc = s->from.policy.recovery == LOCK_RECOVERY_ADMIN ? 0 : validator_check_voiding(s->v, s->old, &why);
    if (rc == ERR_NOT_FOUND || rc == ERR_FORBIDDEN)
        return refuse(s, rc == ERR_NOT_FOUND ? lacks_signatures : why.message, err);
    return rc ? err_set(err, rc, "%s", why.message) : 0;
}

/* L6 and L7 */
static int check_signed(const struct step *s, struct err *err)
{
    const struct lock_authorization *authorization = &s->authorization;
    bool by_admin = !s->is_locked && !authorization->signature_count;
    int rc = by_admin ? check_recovery(s, err) : 0;
    if (rc)
        return rc;
    if (!by_admin && !lock_is_satisfied(&s->from.policy, authorization))
        return refuse(s, lacks_signatures, err);
    if ((by_admin || (s->is_locked && !keeps_policy(s))) && !s->may_lock)
        return refuse(s, "this requires the verb \"" LOCK_VERB "\"", err);
    if (authorization->action == LOCK_UNLOCK && s->output->op != TX_OUTPUT_PUT)
        return refuse(s, "the deletion is not signed", err);
    return 0;
}

/* L8. The rules cannot decrypt, so every validator has to confirm that the content is the same. */
static int check_reencryption(const struct step *s, struct err *err)
{
    const struct validator_chain *chain = s->v->chain;
    json_auto_t *intent =
        json_parse_without_nul(s->tx->intent ?: (const uint8_t *)"", s->tx->intent_len, NULL);
    uint8_t statement[LOCK_STATEMENT_SIZE], signature[TX_SIGNATURE_SIZE];
    char digits[2 * TX_KEY_SIZE + 1];
    bool valid = s->output->encoding == TX_CONTENT_SEALED && keeps_policy(s);
    lock_statement(statement, chain->id, &s->output->key, &s->authorization, &s->to);
    for (size_t i = 0; valid && i < (chain->registry_count ?: 1); i++) {
        const uint8_t *key = chain->registry_count ? chain->registry[i].key : chain->producer;
        hex_encode(digits, key, TX_KEY_SIZE);
        valid =
            hex_decode(signature, sizeof(signature), json_str_or_empty(intent, "confirmations", digits)) &&
            !crypto_sign_verify_detached(signature, statement, sizeof(statement), key);
    }
    return valid ? 0 : refuse(s, "not all validators have confirmed the re-encryption", err);
}

/* L4 */
static int check_authorized(struct step *s, struct err *err)
{
    struct lock_authorization *authorization = &s->authorization;
    uint8_t id[HASH_SIZE];
    if (!lock_authorization_of(authorization, s->tx, (size_t)(s->output - s->tx->outputs)))
        return refuse(s, "the signatures are not valid for this change", err);
    bool creates = authorization->action == LOCK_CREATE;
    lock_id(id, &s->from);
    if (!creates && (!s->was_locked || memcmp(authorization->base, id, HASH_SIZE) != 0))
        return refuse(s, "the change was signed for another version", err);
    if (s->is_locked && (memcmp(s->to.revision, creates ? s->old->tx_id : id, HASH_SIZE) != 0 ||
                         memcmp(&s->to.policy, &authorization->policy, sizeof(s->to.policy)) != 0))
        return refuse(s, "the new lock does not follow from the authorization", err);
    if (creates)
        return check_new_lock(s, err);
    return authorization->action == LOCK_REENCRYPT ? check_reencryption(s, err) : check_signed(s, err);
}

int validator_check_lock(struct validator *v, const struct tx *tx, const struct tx_output *output,
                         const struct tx_input *input, const struct state_object *old, bool may_lock,
                         struct err *err)
{
    struct step s = {.v = v, .tx = tx, .output = output, .old = old, .may_lock = may_lock};
    s.was_locked = lock_decode(&s.from, old->lock, old->lock_len);
    s.is_locked = lock_decode(&s.to, output->lock, output->lock_len);
    if (output->lock_len && !s.is_locked)
        return refuse(&s, "the new lock is malformed", err);
    if (s.is_locked && !matches_its_lock(&s))
        return refuse(&s, "the content does not match the lock", err);
    return input->unlock_len ? check_authorized(&s, err) : check_unsigned(&s, err);
}

struct search {
    const struct resource_key *container;
    bool found;
};

static void find_contained(void *arg, const struct state_object *object)
{
    struct search *search = arg;
    search->found |=
        lock_has_keys(object->lock, object->lock_len) && lock_contains(search->container, &object->key);
}

/* L9 */
int validator_check_container(struct validator *v, const struct tx_output *output, struct err *err)
{
    struct search search = {&output->key, false};
    if (!lock_is_container(&output->key))
        return 0;
    bool plain_put = output->op == TX_OUTPUT_PUT && output->encoding == TX_CONTENT_PLAIN;
    json_auto_t *object = plain_put ? json_parse_stored(output->content, output->content_len, NULL) : NULL;
    if (object && !json_at(object, "metadata", "deletionTimestamp"))
        return 0;
    state_view_each(v->view, &(struct tx_index_term){LOCK_TERM, LOCK_TERM_VALUE}, find_contained, &search);
    if (!search.found)
        return 0;
    return err_set(err, ERR_FORBIDDEN, "%s \"%s\" is forbidden: it has locked objects", output->key.resource,
                   output->key.name);
}
