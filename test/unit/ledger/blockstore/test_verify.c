/* Whichever byte of an object changes in data.mdb of an open store, a read is right or reports the damage. */
#include "store_setup.h"

#include "state/record.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>

#define PODS 6

static unsigned reports;

static void on_damage(void *arg, const char *what, bool in_state)
{
    (void)arg, (void)what;
    reports += in_state;
}

static void fill(void)
{
    for (int i = 0; i < PODS; i++) {
        const char name[] = {'p', 'o', 'd', '-', (char)('a' + i), '\0'};
        struct tx *tx = store_fixture_pod(&f, store, name, "100", NULL);
        assert_int_equal(store_fixture_commit(&f, store, &tx, 1, false, NULL), 0);
    }
    blockstore_close(store);
    const struct blockstore_options options = {.dir = dir.path, .damage.found = on_damage};
    assert_int_equal(blockstore_open(&store, &options, NULL), 0);
}

static void describe(struct buf *out, const struct state_object *o)
{
    buf_printf(out, "%s/%s %llu %s %lld:", o->key.namespace, o->key.name, (unsigned long long)o->rv, o->uid,
               (long long)o->claim.cpu_milli);
    buf_append(out, o->content, o->content_len);
    buf_append(out, o->terms, o->terms_len);
}

static void read_by_name(struct buf *out, struct state_snapshot *snapshot)
{
    struct state_object object;
    const struct resource_key key = tx_fixture_key_of("pods", "default", "pod-c");
    if (!blockstore_ops()->get(snapshot, &key, &object, NULL))
        describe(out, &object);
}

static void read_all(struct buf *out, struct state_snapshot *snapshot)
{
    buf_auto struct buf prefix = BUF_INIT;
    const struct resource_key key = tx_fixture_key_of("pods", "default", "");
    key_encode(&prefix, &key);
    struct state_iter *iter = blockstore_ops()->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    for (struct state_object object; blockstore_ops()->iter_next(iter, &object);)
        describe(out, &object);
    blockstore_ops()->iter_end(iter);
}

/* From the key of pod-c to the end of its record. */
static void find_entry(struct state_snapshot *snapshot, const char *file, size_t size, size_t *at,
                       size_t *len)
{
    buf_auto struct buf entry = BUF_INIT;
    struct state_object object;
    const struct resource_key key = tx_fixture_key_of("pods", "default", "pod-c");
    assert_int_equal(blockstore_ops()->get(snapshot, &key, &object, NULL), 0);
    key_encode(&entry, &key);
    state_record_encode(&entry, &object);
    *len = entry.len;
    const char *found = memmem(file + *at, size - *at, entry.data, entry.len);
    *at = found ? (size_t)(found - file) : size;
}

static void flip_each_byte(void (*read)(struct buf *out, struct state_snapshot *snapshot))
{
    buf_auto struct buf right = BUF_INIT;
    struct stat st;
    size_t at = 0, len, noticed = 0;
    fill();
    int fd = open(scratch_file(&dir, "data.mdb"), O_RDWR);
    assert_int_equal(fstat(fd, &st), 0);
    size_t size = (size_t)st.st_size;
    char *file = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    struct state_snapshot *snapshot = blockstore_ops()->snapshot_begin(store);
    read(&right, snapshot);
    assert_true(right.len > 0);
    for (find_entry(snapshot, file, size, &at, &len); at < size;
         find_entry(snapshot, file, size, &at, &len)) {
        for (size_t end = at + len; at < end; at++) {
            buf_auto struct buf got = BUF_INIT;
            reports = 0;
            file[at] ^= 4;
            read(&got, snapshot);
            file[at] ^= 4;
            noticed += reports > 0;
            if (!reports && (got.len != right.len || memcmp(buf_str(&got), buf_str(&right), got.len) != 0))
                fail_msg("a change of byte %zu of %zu gives a wrong result", len - (end - at), len);
        }
    }
    assert_true(noticed >= len);
    blockstore_ops()->snapshot_end(snapshot);
    munmap(file, size);
    close(fd);
}

static void test_get(void **state)
{
    (void)state;
    flip_each_byte(read_by_name);
}

static void test_iteration(void **state)
{
    (void)state;
    flip_each_byte(read_all);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_get, setup, teardown),
    cmocka_unit_test_setup_teardown(test_iteration, setup, teardown),
};

UNIT_MAIN(tests)
