/* When a snapshot is advised instead of blocks, and what is then left to replay. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "base/mem.h"
#include "ledger/shortcut.h"
#include "ledger/shortcut_internal.h"

static struct blockstore *open_store(const struct scratch *data, const char *name)
{
    struct blockstore *store;
    struct err err;
    mem_auto char *dir = mem_printf("%s/%s", data->path, name);
    assert_int_equal(blockstore_open(&store, &(struct blockstore_options){.dir = dir}, &err), 0);
    return store;
}

struct sides {
    struct scratch data;
    struct tx_fixture f;
    struct blockstore *ship, *land;
    struct blockstore_head head; /* the ship's */
    struct buf ids;
    uint64_t snapshot_bytes;
};

static void write_on_ship(struct sides *s, struct tx *tx)
{
    struct err err;
    buf_append(&s->ids, tx->id, TX_ID_SIZE);
    assert_int_equal(store_fixture_commit(&s->f, s->ship, &tx, 1, true, &err), 0);
    assert_int_equal(blockstore_head(s->ship, &s->head, &err), 0);
    buf_append(&s->ids, s->head.header.hash, HASH_SIZE);
}

static void write_on_land(struct sides *s, struct tx *tx)
{
    struct err err;
    assert_int_equal(store_fixture_commit(&s->f, s->land, &tx, 1, false, &err), 0);
}

/* The sides have one transaction in common, in different blocks. */
static void diverge(struct sides *s)
{
    struct err err;
    tx_fixture_begin(&s->f);
    scratch_make_in_memory(&s->data);
    s->ship = open_store(&s->data, "chain");
    s->land = open_store(&s->data, "land");
    assert_int_equal(store_fixture_genesis(&s->f, s->ship, &err), 0);
    assert_int_equal(store_fixture_genesis(&s->f, s->land, &err), 0);
    buf_append(&s->ids, s->f.genesis->header.hash, HASH_SIZE);
    struct tx *both = store_fixture_pod(&s->f, s->ship, "both", "1", NULL), *copy;
    assert_int_equal(tx_decode(&copy, both->encoded, both->encoded_len, &err), 0);
    write_on_ship(s, store_fixture_pod(&s->f, s->ship, "unseen", "1", NULL));
    write_on_ship(s, both);
    write_on_land(s, copy);
    for (int i = 0; i < 800; i++)
        write_on_land(s, store_fixture_pod(&s->f, s->land, "busy", i % 2 ? "1" : "2", NULL));
}

static bool measure(void *arg, uint64_t *bytes)
{
    const struct sides *s = arg;
    *bytes = s->snapshot_bytes;
    return true;
}

/* Returns whether a snapshot of this size is advised. */
static bool make_plan(struct sides *s, uint64_t snapshot_bytes, struct buf *plan)
{
    buf_auto struct buf known = BUF_INIT;
    struct sync_frame request = {.bytes = (uint8_t *)s->ids.data, .len = s->ids.len};
    memcpy(request.id, s->head.header.hash, HASH_SIZE);
    s->snapshot_bytes = snapshot_bytes;
    struct sync_frame advice = shortcut_advise(s->land, &request, measure, s, &known);
    buf_clear(plan);
    sync_frame_encode(plan, &advice);
    return advice.min_height > 0;
}

static void test_only_what_the_peer_lacks_is_replayed(void **state)
{
    (void)state;
    struct sides s = {0};
    struct err err;
    buf_auto struct buf plan = BUF_INIT;
    diverge(&s);
    assert_false(make_plan(&s, 10000000, &plan));
    s.ids.data[0] ^= 1; /* another final block */
    assert_false(make_plan(&s, 1000, &plan));
    s.ids.data[0] ^= 1;
    assert_true(make_plan(&s, 1000, &plan));
    blockstore_close(s.ship);
    assert_int_equal(shortcut_leave_chain(s.data.path, &plan, &err), 0);
    assert_int_equal(shortcut_leave_chain(s.data.path, &plan, &err), ERR_EXPIRED);
    s.ship = open_store(&s.data, "chain");
    assert_int_equal(blockstore_orphan_count(s.ship), 1);
    assert_true(blockstore_orphan_number(s.ship, (uint8_t *)s.ids.data + HASH_SIZE));
    blockstore_close(s.ship);
    blockstore_close(s.land);
    buf_free(&s.ids);
    scratch_remove(&s.data);
    tx_fixture_end(&s.f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_what_the_peer_lacks_is_replayed),
};

UNIT_MAIN(tests)
