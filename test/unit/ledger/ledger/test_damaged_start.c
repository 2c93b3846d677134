/*
 * Whatever is damaged in data.mdb of a stopped node, its next start works, or the damage is recognized as
 * such, which makes the node repair it (node/node_chain.c). Each start has a process, since damage can crash
 * LMDB.
 */
#include "unit.h"
#include "scratch.h"
#include "ledger_fixture.h"

#include "base/file.h"
#include "base/log.h"
#include "blockstore/blockstore.h"
#include "blockstore/scrub.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define SECTOR 512
#define PAGE_FLAGS_AT (sizeof(size_t) + 2)
#define OBJECTS 8
#define HANG_S 60

enum outcome { WORKS = 0, DAMAGE_FOUND = 100, FAILS, CRASHES };

static struct scratch dir;
static struct {
    const char *name;
    struct buf bytes;
} files[] = {{.name = "chain/data.mdb"}, {.name = "chain/checkpoint"}, {.name = "chain/log-00000001.seg"}};

static void on_damage(void *arg, const char *what, bool in_state)
{
    (void)arg, (void)what;
    if (in_state)
        _exit(DAMAGE_FOUND);
}

static int open_ledger(struct ledger **ledger, struct err *err)
{
    const struct ledger_options options = {
        .data_dir = dir.path, .first_segment = 65536, .damage.found = on_damage};
    return ledger_open(ledger, &options, err);
}

static int write_objects(struct ledger *ledger, const char *value, struct err *err)
{
    int rc = 0;
    for (char name[] = "a"; !rc && *name < 'a' + OBJECTS; ++*name)
        rc = fixture_put(ledger, "configmaps", name, value, NULL, err);
    return rc ?: blockstore_checkpoint(ledger_store(ledger), err);
}

static enum outcome start_and_write(void)
{
    struct ledger *ledger;
    struct err err;
    bool is_open = !open_ledger(&ledger, &err);
    if (is_open && !write_objects(ledger, "new", &err))
        return WORKS;
    file_replace(scratch_file(&dir, "error"), err.message, strlen(err.message), NULL);
    if (is_open)
        raise(SIGSTOP); /* see scrub_beside */
    return FAILS;
}

static enum outcome start_only(void)
{
    struct ledger *ledger;
    return open_ledger(&ledger, &(struct err){0}) ? FAILS : WORKS;
}

static enum outcome check_state(void)
{
    const struct blockstore_options options = {.dir = scratch_file(&dir, "chain"), .read_only = true};
    struct blockstore *store;
    struct err err;
    int rc = blockstore_open(&store, &options, &err) ?: blockstore_check_tables(store, &err);
    return rc == ERR_CORRUPT ? DAMAGE_FOUND : rc ? FAILS : WORKS;
}

static bool leads_to_repair(enum outcome (*run)(void));

/* A node whose writes fail runs on, and keeps the store open while that is scrubbed. */
static enum outcome scrub_beside(pid_t node)
{
    bool is_found = leads_to_repair(check_state);
    kill(node, SIGKILL);
    assert_int_equal(waitpid(node, NULL, 0), node);
    return is_found ? DAMAGE_FOUND : FAILS;
}

static enum outcome in_process(enum outcome (*run)(void))
{
    static const int caught_by_cmocka[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL};
    int status;
    pid_t child = fork();
    if (!child) {
        for (size_t i = 0; i < sizeof(caught_by_cmocka) / sizeof(*caught_by_cmocka); i++)
            signal(caught_by_cmocka[i], SIG_DFL);
        setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        dup2(open("/dev/null", O_WRONLY), STDERR_FILENO);
        alarm(HANG_S);
        _exit((int)run());
    }
    assert_int_equal(waitpid(child, &status, WUNTRACED), child);
    if (WIFSTOPPED(status))
        return scrub_beside(child);
    if (WIFSIGNALED(status))
        return WTERMSIG(status) == SIGALRM ? FAILS : CRASHES;
    return WEXITSTATUS(status);
}

static void overwrite(const char *name, int flags, const void *bytes, size_t len, size_t at)
{
    int fd = open(scratch_file(&dir, name), O_WRONLY | O_CREAT | flags, 0600);
    assert_int_equal(pwrite(fd, bytes, len, (off_t)at), len);
    close(fd);
}

static bool leads_to_repair(enum outcome (*run)(void))
{
    enum outcome outcome = in_process(run);
    return outcome == DAMAGE_FOUND || outcome == CRASHES;
}

/* The node checks the state after a crash. */
static bool survives(const void *bytes, size_t len, size_t at)
{
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
        overwrite(files[i].name, O_TRUNC, files[i].bytes.data, files[i].bytes.len, 0);
    overwrite("error", O_TRUNC, "", 0, 0);
    overwrite(files[0].name, 0, bytes, len, at);
    enum outcome start = in_process(start_and_write);
    if (start == WORKS || start == DAMAGE_FOUND ||
        (start == CRASHES && (leads_to_repair(check_state) || leads_to_repair(start_only) ||
                              in_process(start_and_write) == WORKS)))
        return true;
    buf_auto struct buf error = BUF_INIT;
    file_read(&error, scratch_file(&dir, "error"), NULL);
    print_error("%zu bytes at %zu, the first %#x: %s\n", len, at, *(const uint8_t *)bytes,
                start == CRASHES ? "it crashes after each start" : buf_str(&error));
    return false;
}

static int setup(void **state)
{
    (void)state;
    struct ledger *ledger;
    struct err err;
    scratch_make_in_memory(&dir);
    assert_int_equal(open_ledger(&ledger, &err), 0);
    assert_int_equal(fixture_put(ledger, "namespaces", FIXTURE_NAMESPACE, "x", NULL, &err), 0);
    assert_int_equal(write_objects(ledger, "first", &err) ?: write_objects(ledger, "second", &err), 0);
    ledger_close(ledger);
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
        assert_int_equal(file_read(&files[i].bytes, scratch_file(&dir, files[i].name), NULL), 0);
    assert_int_equal(in_process(start_and_write), WORKS);
    assert_int_equal(in_process(check_state), WORKS);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
        buf_free(&files[i].bytes);
    scratch_remove(&dir);
    return 0;
}

static const char zeros[SECTOR];

static void test_each_sector_is_zeroed_or_replaced_by_another(void **state)
{
    (void)state;
    const char *data = files[0].bytes.data, *previous = zeros;
    size_t failures = 0;
    for (size_t at = 0; at < files[0].bytes.len; at += SECTOR) {
        if (!memcmp(data + at, zeros, SECTOR))
            continue;
        failures += !survives(zeros, SECTOR, at) + !survives(previous, SECTOR, at);
        previous = data + at;
    }
    assert_int_equal(failures, 0);
}

/* KATENA_TEST_STRIDE=1 takes every byte. */
static void test_bits_flip(void **state)
{
    (void)state;
    const char *data = files[0].bytes.data;
    size_t failures = 0, stride = strtoul(getenv("KATENA_TEST_STRIDE") ?: "211", NULL, 10);
    for (size_t at = 0; at < files[0].bytes.len; at += stride)
        if (memcmp(data + at / 32 * 32, zeros, 32) != 0)
            failures += !survives(&(char){(char)(data[at] ^ 1 << at % 7)}, 1, at);
    assert_int_equal(failures, 0);
}

/* They tell LMDB how to read a page and how much of it to write. */
static void test_flags_of_each_page_flip(void **state)
{
    (void)state;
    const char *data = files[0].bytes.data;
    size_t failures = 0;
    for (size_t at = PAGE_FLAGS_AT; at < files[0].bytes.len; at += (size_t)getpagesize())
        for (size_t bit = 0; bit < 16; bit++)
            failures += !survives(&(char){(char)(data[at + bit / 8] ^ 1 << bit % 8)}, 1, at + bit / 8);
    assert_int_equal(failures, 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_each_sector_is_zeroed_or_replaced_by_another, setup, teardown),
    cmocka_unit_test_setup_teardown(test_bits_flip, setup, teardown),
    cmocka_unit_test_setup_teardown(test_flags_of_each_page_flip, setup, teardown),
};

UNIT_MAIN(tests)
