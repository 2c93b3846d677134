/* See ledger.h: opening, closing and small helpers. ledger_internal.h lists the other files. */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "blockstore/dir.h"
#include "ledger/stamp.h"
#include "validator/rbac_policy.h"
#include "validator/registry.h"

#include <string.h>

/* ---- opening and closing ---- */

/* The first block of a new chain, written like any other. */
static int make_genesis(struct ledger *ledger, const struct ledger_options *options, struct err *err)
{
    uint32_t flags =
        (options->byzantine ? BLOCK_BYZANTINE : 0) | (options->aggregates ? BLOCK_AGGREGATES : 0);
    struct block *genesis = block_genesis_with(clock_wall_us(), flags, ledger->secret_key);
    struct lthash empty;
    lthash_init(&empty);
    struct state_update update = {.head_rv = block_head_rv(&genesis->header), .hash = &empty};
    memcpy(update.block_hash, genesis->header.hash, HASH_SIZE);
    int rc = blockstore_commit(ledger->store, genesis, &update, err);
    block_free(genesis);
    return rc;
}

/* The key and the chain belong together: a new key is made only for a new chain. */
static int open_key(struct ledger *ledger, const char *dir, bool fresh, struct err *err)
{
    mem_auto char *key_path = mem_printf("%s/node.key", dir);
    struct err missing;
    int rc = node_key_load(ledger->secret_key, key_path, &missing);
    if (rc == ERR_NOT_FOUND && fresh)
        return node_key_make(ledger->secret_key, key_path, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(
            err, rc,
            "%s is missing, and without it this node cannot continue its chain: restore it from a backup",
            key_path);
    return rc < 0 ? err_set(err, rc, "%s", missing.message) : 0;
}

static int open_chain(struct ledger *ledger, const struct ledger_options *options, const char *dir,
                      struct err *err)
{
    struct blockstore_head head;
    struct block_header genesis = {.flags = 0};
    bool fresh = blockstore_head(ledger->store, &head, err) == ERR_NOT_FOUND;
    if (fresh && options->chain_id)
        return err_set(err, ERR_NOT_FOUND, "there is no chain in %s", dir);
    int rc = fresh && options->aggregates ? bls_require(err) : 0;
    if (!rc)
        rc = open_key(ledger, dir, fresh, err);
    if (!rc && fresh)
        rc = make_genesis(ledger, options, err);
    if (!rc)
        rc = blockstore_header_at(ledger->store, 0, &genesis, err);
    if (rc < 0)
        return rc;
    if (options->chain_id && memcmp(genesis.hash, options->chain_id, TX_ID_SIZE) != 0)
        return err_set(err, ERR_CONFLICT, "%s contains the chain of another cluster", dir);
    memcpy(ledger->chain_id, genesis.hash, TX_ID_SIZE);
    ledger->aggregates = genesis.flags & BLOCK_AGGREGATES;
    ledger->byzantine = genesis.flags & BLOCK_BYZANTINE;
    return 0;
}

static struct ledger *ledger_new(void)
{
    struct ledger *ledger = mem_zalloc(sizeof(*ledger));
    ledger->last = &ledger->first;
    ledger->asleep_until_us = INT64_MIN;
    ledger->contact.attached_us = clock_mono_us();
    pthread_mutex_init(&ledger->lock, NULL);
    pthread_cond_init(&ledger->wake, NULL);
    pthread_cond_init(&ledger->switched, NULL);
    pthread_rwlock_init(&ledger->ops_lock, NULL);
    pthread_rwlock_init(&ledger->subscribers_lock, NULL);
    pthread_mutex_init(&ledger->finals_lock, NULL);
    pthread_mutex_init(&ledger->stuck_lock, NULL);
    pthread_mutex_init(&ledger->told_lock, NULL);
    pthread_rwlock_init(&ledger->members_lock, NULL);
    ledger->memory = tx_memory_new();
    ledger->known_batches = known_signed_new(sizeof(struct tx_batch));
    ledger->known_votes = known_signed_new(VOTE_SIZE);
    ledger->sync_server = sync_server_new(ledger);
    ledger->merging = ledger_merging_new();
    ledger->barriers = read_barriers_new(ledger);
    return ledger;
}

static void member_keys(struct state_snapshot *snapshot, struct buf *keys)
{
    mem_auto struct registry_validator *members = NULL;
    size_t count = registry_load(&members, blockstore_ops(), snapshot);
    for (size_t i = 0; i < count; i++)
        buf_append(keys, members[i].key, TX_KEY_SIZE);
}

int ledger_open(struct ledger **out, const struct ledger_options *options, struct err *err)
{
    struct ledger *ledger = ledger_new();
    mem_auto char *dir = mem_printf("%s/chain", options->data_dir);
    struct blockstore_options store_options = {.dir = dir,
                                               .retention_us = options->retention_us,
                                               .checkpoint_us = options->checkpoint_us,
                                               .first_segment = options->first_segment,
                                               .members = member_keys,
                                               .damage = options->damage};
    int rc = dir_make(options->data_dir, err);
    atomic_store(&ledger->ahead_us, options->ahead_us);
    atomic_store(&ledger->versions_later, options->versions_later);
    ledger->dir = mem_strdup(dir);
    ledger->forks_path = mem_printf("%s/forks", dir);
    ledger->shown_path = mem_printf("%s/shown", dir);
    ledger->marks_path = mem_printf("%s/" MARKS_FILE, dir);
    if (!rc)
        rc = blockstore_open(&ledger->store, &store_options, err);
    if (!rc)
        rc = open_chain(ledger, options, dir, err);
    if (!rc)
        rc = ledger_core_start(ledger, err);
    if (rc < 0) {
        ledger_close(ledger);
        return rc;
    }
    *out = ledger;
    return 0;
}

void ledger_close(struct ledger *ledger)
{
    if (!ledger)
        return;
    ledger_core_stop(ledger);
    read_barriers_free(ledger->barriers);
    if (ledger->policy)
        rbac_policy_release(ledger->policy);
    sync_server_free(ledger->sync_server);
    blockstore_close(ledger->store);
    ledger_subscribe(ledger, NULL, NULL);
    ledger_subscribe_events(ledger, NULL, NULL);
    tx_memory_free(ledger->memory);
    known_signed_free(ledger->known_batches);
    known_signed_free(ledger->known_votes);
    ledger_members_free(ledger);
    ledger_merging_free(ledger->merging);
    pthread_mutex_destroy(&ledger->lock);
    pthread_cond_destroy(&ledger->wake);
    pthread_cond_destroy(&ledger->switched);
    pthread_rwlock_destroy(&ledger->ops_lock);
    pthread_rwlock_destroy(&ledger->subscribers_lock);
    pthread_mutex_destroy(&ledger->finals_lock);
    pthread_mutex_destroy(&ledger->stuck_lock);
    pthread_mutex_destroy(&ledger->told_lock);
    pthread_rwlock_destroy(&ledger->members_lock);
    explicit_bzero(ledger->secret_key, sizeof(ledger->secret_key));
    marks_clear(&ledger->marks);
    free(ledger->forks_path);
    free(ledger->dir);
    free(ledger->shown_path);
    free(ledger->marks_path);
    free(ledger);
}

/* ---- small things ---- */

const uint8_t *ledger_chain_id(const struct ledger *ledger)
{
    return ledger->chain_id;
}

const uint8_t *ledger_node_public(const struct ledger *ledger)
{
    return ledger->secret_key + NODE_KEY_SIZE - TX_KEY_SIZE;
}

/* Later than all that anybody was told here, whatever the clock says: the block that takes the transaction is
 * no earlier, so versions increase from cause to effect. No block can be so far ahead as a clock that was
 * hours off. */
static int64_t ledger_time_us(struct ledger *ledger)
{
    int64_t now = ledger_clock_us(ledger),
            newest = atomic_load_explicit(&ledger->newest_us, memory_order_relaxed);
    return now > newest || newest > now + LEDGER_AHEAD_MAX_US ? now : newest + 1;
}

void ledger_set_stamp(struct ledger *ledger, uint32_t generation, const uint8_t secret[ROTATION_SECRET_SIZE])
{
    memcpy(ledger->stamp_secret, secret, ROTATION_SECRET_SIZE);
    ledger->stamp_generation = generation;
}

bool ledger_has_stamp(const struct ledger *ledger, const struct tx *tx)
{
    uint8_t stamp[ROTATION_STAMP_SIZE];
    if (!ledger->stamp_generation)
        return true;
    rotation_stamp(stamp, ledger->stamp_generation, ledger->stamp_secret, tx->node_key);
    return !memcmp(tx->nonce, stamp, sizeof(stamp));
}

int ledger_encode(struct ledger *ledger, struct tx *tx, struct err *err)
{
    memcpy(tx->chain_id, ledger->chain_id, TX_ID_SIZE);
    tx->time_us = ledger_time_us(ledger);
    rand_id(tx->nonce, sizeof(tx->nonce));
    if (ledger->stamp_generation)
        rotation_stamp(tx->nonce, ledger->stamp_generation, ledger->stamp_secret, ledger_node_public(ledger));
    return tx_encode(tx, ledger_node_public(ledger), err);
}

const struct state_store_ops *ledger_store_ops(const struct ledger *ledger)
{
    (void)ledger;
    return blockstore_ops();
}

void *ledger_store(const struct ledger *ledger)
{
    return ledger->store;
}

static void end_subscriptions(struct ledger *ledger)
{
    while (ledger->subscribers) {
        struct subscriber *s = ledger->subscribers;
        ledger->subscribers = s->next;
        free(s);
    }
}

void ledger_subscribe(struct ledger *ledger, ledger_block_fn fn, void *arg)
{
    /* Callbacks run under the reading side of this lock. */
    pthread_rwlock_wrlock(&ledger->subscribers_lock);
    if (fn) {
        struct subscriber *subscriber = mem_zalloc(sizeof(*subscriber));
        *subscriber = (struct subscriber){.fn = fn, .arg = arg};
        struct subscriber **end = &ledger->subscribers;
        while (*end)
            end = &(*end)->next;
        *end = subscriber;
    } else {
        end_subscriptions(ledger);
    }
    pthread_rwlock_unlock(&ledger->subscribers_lock);
}

static void end_event_subscriptions(struct ledger *ledger)
{
    while (ledger->event_subscribers) {
        struct event_subscriber *s = ledger->event_subscribers;
        ledger->event_subscribers = s->next;
        free(s);
    }
}

void ledger_subscribe_events(struct ledger *ledger, ledger_event_fn fn, void *arg)
{
    pthread_rwlock_wrlock(&ledger->subscribers_lock);
    if (fn) {
        struct event_subscriber *subscriber = mem_zalloc(sizeof(*subscriber));
        *subscriber = (struct event_subscriber){fn, arg, ledger->event_subscribers};
        ledger->event_subscribers = subscriber;
    } else {
        end_event_subscriptions(ledger);
    }
    pthread_rwlock_unlock(&ledger->subscribers_lock);
}

uint64_t ledger_branch(const struct ledger *ledger)
{
    return atomic_load(&ledger->branch);
}

uint64_t ledger_unordered_branch(const struct ledger *ledger)
{
    return atomic_load(&ledger->unordered_branch);
}

uint64_t ledger_switches(const struct ledger *ledger)
{
    uint64_t begun = (ledger_branch(ledger) + 1) / 2;
    return atomic_load(&ledger->switching) ? 0 : begun + 1;
}

struct rbac_policy *ledger_policy(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->lock);
    struct rbac_policy *policy = rbac_policy_retain(ledger->policy);
    pthread_mutex_unlock(&ledger->lock);
    return policy;
}
