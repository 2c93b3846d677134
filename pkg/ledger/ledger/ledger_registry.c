/* Changes of the validators' objects (validator/registry.h) that a node initiates itself. */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "validator/committee.h"
#include "validator/upgrade.h"

#include <string.h>
#include <time.h>

/* One change of the set at a time: others wait until that before is final. */
#define CHANGE_US (20 * 1000 * 1000)
#define CHANGE_RETRY_US (100 * 1000)

static size_t load(struct ledger *ledger, struct registry_validator **out)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    size_t count = registry_load(out, ops, snapshot);
    ops->snapshot_end(snapshot);
    return count;
}

static const struct registry_validator *find_name(const struct registry_validator *all, size_t count,
                                                  const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (!strcmp(all[i].name, name))
            return &all[i];
    return NULL;
}

static bool same_addresses(const struct registry_validator *a, const struct registry_validator *b)
{
    bool same = a->address_count == b->address_count;
    for (size_t i = 0; same && i < a->address_count; i++)
        same = !strcmp(a->addresses[i], b->addresses[i]);
    return same;
}

/* While a validator joins or leaves, each change of its object puts off the end of that. */
static bool says_program(const struct registry_validator *before, const struct program *program)
{
    return before->phase != REGISTRY_ACTING || program_equal(&before->program, program);
}

/* What a change has to be, seen from how things stand. */
enum change { CHANGE_NONE, CHANGE_PUT, CHANGE_DELETE, CHANGE_REFUSED };
struct wanted {
    enum change (*decide)(struct ledger *ledger, const struct wanted *wanted, struct registry_validator *put,
                          const struct registry_validator *before, size_t count, struct err *err);
    const struct registry_validator *validator; /* NULL: remove */
    const char *name;
    bool dispensable; /* it is not waited for until something can be written */
};

static void copy_certificate(struct ledger *ledger, void *arg)
{
    const struct buf *certificate = consensus_certificate(ledger->core);
    if (certificate)
        buf_append(arg, certificate->data, certificate->len);
}

/* What takes a node out that was admitted and has not come. */
static struct tx *make_removal(struct ledger *ledger, const struct registry_validator *joining,
                               struct err *err)
{
    buf_auto struct buf certificate = BUF_INIT;
    ledger_call(ledger, copy_certificate, &certificate);
    if (!certificate.len) {
        err_set(err, ERR_CONFLICT,
                "\"%s\" is still joining, which more than half of the voting nodes have to confirm first",
                joining->name);
        return NULL;
    }
    struct tx *tx = registry_delete_tx(joining);
    registry_add_certificate(tx, certificate.data, certificate.len);
    return tx;
}

static int submit(struct ledger *ledger, struct tx *tx, struct err *err)
{
    if (!tx)
        return err->code;
    int rc = ledger_encode(ledger, tx, err);
    if (rc < 0)
        tx_free(tx);
    return rc < 0 ? rc : ledger_submit_wait(ledger, tx, NULL, err);
}

/* The key with which a validator's votes are added up stays. A new one has sent it, or is this node. */
static void set_bls(const struct ledger *ledger, struct registry_validator *put,
                    const struct registry_validator *before)
{
    if (!ledger->aggregates) {
        put->has_bls = false;
    } else if (before) {
        put->has_bls = before->has_bls;
        put->bls = before->bls;
    } else if (!memcmp(put->key, ledger_node_public(ledger), TX_KEY_SIZE)) {
        put->has_bls = true;
        bls_identity_make(&put->bls, ledger->secret_key);
    }
}

static enum registry_seat first_seat(struct ledger *ledger, const struct registry_validator *all,
                                     size_t count)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    const struct committee committee = committee_load(ops, snapshot);
    ops->snapshot_end(snapshot);
    return committee_first_seat(&committee, all, count);
}

/* Tries once. ERR_STALE: things have changed meanwhile. */
static int try_change(struct ledger *ledger, const struct wanted *wanted, struct err *err)
{
    struct registry_validator *all, *put = mem_zalloc(sizeof(*put));
    size_t count = load(ledger, &all);
    const struct registry_validator *before = find_name(all, count, wanted->name);
    enum change change = wanted->decide(ledger, wanted, put, before, count, err);
    int rc = change == CHANGE_REFUSED ? err->code : 0;
    if (change == CHANGE_PUT) {
        set_bls(ledger, put, before);
        put->seat = before ? before->seat : first_seat(ledger, all, count);
        rc = submit(ledger, registry_put_tx(put, before), err);
    } else if (change == CHANGE_DELETE) {
        rc = submit(ledger, make_removal(ledger, before, err), err);
    }
    free(put);
    free(all);
    return rc;
}

static void pause_us(int64_t us)
{
    struct timespec time = {.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
    nanosleep(&time, NULL);
}

static int make_change(struct ledger *ledger, const struct wanted *wanted, struct err *err)
{
    int64_t end_us = clock_mono_us() + CHANGE_US;
    for (;;) {
        err_clear(err);
        int rc = try_change(ledger, wanted, err);
        if (rc == ERR_EXISTS) { /* what has come meanwhile may be just what was wanted */
            err_clear(err);
            rc = try_change(ledger, wanted, err);
        }
        bool again = rc == ERR_STALE || rc == ERR_CONFLICT || (rc == ERR_UNAVAILABLE && !wanted->dispensable);
        if (!again || atomic_load(&ledger->needs_snapshot) || clock_mono_us() >= end_us)
            return rc;
        pause_us(CHANGE_RETRY_US);
    }
}

/* ---- the changes ---- */

static enum change decide_register(struct ledger *ledger, const struct wanted *wanted,
                                   struct registry_validator *put, const struct registry_validator *before,
                                   size_t count, struct err *err)
{
    (void)ledger;
    (void)count;
    const struct registry_validator *v = wanted->validator;
    if (before && memcmp(before->key, v->key, TX_KEY_SIZE) != 0) {
        err_set(err, ERR_EXISTS, "a node with the name \"%s\" and a different key is already a member",
                v->name);
        return CHANGE_REFUSED;
    }
    if (before && same_addresses(before, v))
        return CHANGE_NONE;
    *put = *v;
    put->phase = before ? before->phase : REGISTRY_JOINING;
    return CHANGE_PUT;
}

static enum change decide_remove(struct ledger *ledger, const struct wanted *wanted,
                                 struct registry_validator *put, const struct registry_validator *before,
                                 size_t count, struct err *err)
{
    (void)ledger;
    if (!before) {
        err_set(err, ERR_NOT_FOUND, "no member has the name \"%s\"", wanted->name);
        return CHANGE_REFUSED;
    }
    if (before->phase >= REGISTRY_LEAVING)
        return CHANGE_NONE;
    if (before->phase == REGISTRY_JOINING)
        return CHANGE_DELETE;
    if (count == 1) {
        err_set(err, ERR_BAD_REQUEST, "\"%s\" is the only member", wanted->name);
        return CHANGE_REFUSED;
    }
    *put = *before;
    put->phase = REGISTRY_LEAVING;
    return CHANGE_PUT;
}

static enum change decide_lose(struct ledger *ledger, const struct wanted *wanted,
                               struct registry_validator *put, const struct registry_validator *before,
                               size_t count, struct err *err)
{
    if (!before || !registry_votes(before))
        return decide_remove(ledger, wanted, put, before, count, err);
    *put = *before;
    put->phase = REGISTRY_LOST;
    return CHANGE_PUT;
}

/* The first node registers itself; others are registered by the node that admits them. */
static enum change decide_ensure(struct ledger *ledger, const struct wanted *wanted,
                                 struct registry_validator *put, const struct registry_validator *before,
                                 size_t count, struct err *err)
{
    const struct registry_validator *v = wanted->validator;
    if (before && memcmp(before->key, v->key, TX_KEY_SIZE) != 0) {
        err_set(err, ERR_EXISTS, "another node is a member under the name \"%s\"", v->name);
        return CHANGE_REFUSED;
    }
    struct block_header genesis;
    if (before || count > 0 || blockstore_header_at(ledger->store, 0, &genesis, err) < 0 ||
        memcmp(genesis.producer, v->key, TX_KEY_SIZE) != 0)
        return CHANGE_NONE;
    *put = *v;
    put->phase = REGISTRY_ACTING;
    return CHANGE_PUT;
}

/* A member says where it is now, and what its program can. */
static enum change decide_say(struct ledger *ledger, const struct wanted *wanted,
                              struct registry_validator *put, const struct registry_validator *before,
                              size_t count, struct err *err)
{
    (void)ledger;
    (void)count;
    (void)err;
    const struct registry_validator *v = wanted->validator;
    if (!before || (same_addresses(before, v) && says_program(before, &v->program)))
        return CHANGE_NONE;
    *put = *v;
    put->phase = before->phase;
    return CHANGE_PUT;
}

int ledger_register_validator(struct ledger *ledger, const struct registry_validator *v, struct err *err)
{
    struct wanted wanted = {decide_register, v, v->name, false};
    return make_change(ledger, &wanted, err);
}

int ledger_remove_validator(struct ledger *ledger, const char *name, struct err *err)
{
    struct wanted wanted = {decide_remove, NULL, name, false};
    return make_change(ledger, &wanted, err);
}

int ledger_lose_validator(struct ledger *ledger, const char *name, struct err *err)
{
    struct wanted wanted = {decide_lose, NULL, name, false};
    if (ledger_level(ledger) < PROGRAM_LEVEL_LOST)
        return err_set(err, ERR_CONFLICT, "that requires feature level %d", PROGRAM_LEVEL_LOST);
    return make_change(ledger, &wanted, err);
}

bool ledger_is_byzantine(const struct ledger *ledger)
{
    return ledger->byzantine;
}

/* ---- what this node's program can ---- */

/* Whatever came between has changed a validator, after which it is looked at again. */
static void on_said(void *arg, const struct ledger_result *result)
{
    struct ledger *ledger = arg;
    ledger->unsaid |= result->code == ERR_UNAVAILABLE;
}

void ledger_repeat_program(struct ledger *ledger, const struct registry_validator *self)
{
    struct err err;
    if (!ledger->program || says_program(self, ledger->program))
        return;
    mem_auto struct registry_validator *put = mem_dup(self, sizeof(*self));
    put->program = *ledger->program;
    struct tx *tx = registry_put_tx(put, self);
    if (ledger_encode(ledger, tx, &err) < 0)
        tx_free(tx);
    else
        ledger_submit(ledger, tx, on_said, ledger);
}

static void keep_program(struct ledger *ledger, void *program)
{
    free(ledger->program);
    ledger->program = mem_dup(program, sizeof(*ledger->program));
    ledger_members_refresh(ledger);
}

/* The description of this node, with the lowest level that it has run before. The caller's. */
static struct registry_validator *with_lowest_level(struct ledger *ledger, const struct registry_validator *v)
{
    mem_auto struct registry_validator *all = NULL;
    struct registry_validator *self = mem_dup(v, sizeof(*v));
    size_t count = load(ledger, &all);
    const struct registry_validator *before = registry_find(all, count, v->key);
    if (before && before->program.lowest_level < self->program.lowest_level)
        self->program.lowest_level = before->program.lowest_level;
    return self;
}

int ledger_ensure_registered(struct ledger *ledger, const struct registry_validator *v, struct err *err)
{
    struct err unsaid = {0};
    mem_auto struct registry_validator *self = with_lowest_level(ledger, v);
    struct wanted member = {decide_ensure, self, self->name, false},
                  said = {decide_say, self, self->name, true};
    int rc = make_change(ledger, &member, err);
    if (rc)
        return rc;
    /* A full disk keeps no node from starting. Others hear from itself where it is, too. */
    if (make_change(ledger, &said, &unsaid))
        log_warn("ledger", "cannot record this node's addresses and feature level in the chain yet: %s",
                 unsaid.message);
    struct program program = self->program;
    ledger_call(ledger, keep_program, &program);
    return 0;
}

/* ---- the level of the cluster ---- */

uint32_t ledger_level(const struct ledger *ledger)
{
    return atomic_load(&ledger->level);
}

uint32_t ledger_available_level(const struct ledger *ledger)
{
    uint32_t level = ledger_level(ledger), lowest = atomic_load(&ledger->lowest_level);
    return lowest > level ? lowest : level;
}

int ledger_finish_upgrade(struct ledger *ledger, uint32_t level, struct err *err)
{
    uint8_t before[TX_ID_SIZE];
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    uint32_t from = upgrade_level(ops, snapshot, before);
    ops->snapshot_end(snapshot);
    if (from >= level)
        return err_set(err, ERR_CONFLICT, "the cluster already has feature level %u", from);
    return submit(ledger, upgrade_tx(level, from, before), err);
}
