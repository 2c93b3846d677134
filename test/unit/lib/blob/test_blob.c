/* Two nodes' blobs, joined by sockets in place of their APIs. */
#include "unit.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "blob/bandwidth.h"
#include "blob/blob.h"
#include "scratch.h"

#include <stdatomic.h>

#define MIB ((size_t)1 << 20)

static struct side {
    struct scratch dir;
    struct peer_rpc *neighbours;
    struct blobs *blobs;
} here, there;
static atomic_size_t line_left; /* of the service "metered": after so many bytes its line breaks */

static int dial(void *arg, const char *node, const char *service, const json_t *question, int *fd,
                struct err *err)
{
    (void)arg;
    (void)node;
    return peer_rpc_answer(there.neighbours, service, question, fd, err);
}

static int write_metered(void *arg, const void *data, size_t len, struct err *err)
{
    const struct sink *answer = arg;
    if (len > line_left)
        return err_set(err, ERR_UNAVAILABLE, "the line broke");
    line_left -= len;
    return answer->write(answer->arg, data, len, err);
}

static int metered(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    (void)arg;
    mem_auto char *folder = mem_printf("%s/blobs/s", there.dir.path);
    return blob_send(folder, question, (struct sink){write_metered, &answer}, err);
}

static int silent(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    (void)arg;
    (void)question;
    return peer_rpc_linger(answer, 3600 * 1000, err);
}

static void side_begin(struct side *side, const char *name)
{
    scratch_make_in_memory(&side->dir);
    side->neighbours = peer_rpc_new(name, dial, NULL);
    peer_rpc_set_started(side->neighbours);
    side->blobs = blobs_new(side->dir.path, side->neighbours);
}

static void side_end(struct side *side)
{
    blobs_free(side->blobs);
    peer_rpc_free(side->neighbours);
    scratch_remove(&side->dir);
}

static int begin(void **state)
{
    (void)state;
    side_begin(&here, "here");
    side_begin(&there, "there");
    peer_rpc_serve(there.neighbours, "metered", metered, NULL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    peer_rpc_withdraw(there.neighbours, "metered");
    side_end(&here);
    side_end(&there);
    return 0;
}

static struct blob make_there(size_t size)
{
    struct blob_writer *w;
    struct blob blob;
    mem_auto char *data = mem_alloc(size + 1);
    rand_bytes(data, size);
    assert_int_equal(blob_begin(there.blobs, "s", &w, NULL), 0);
    assert_int_equal(blob_sink(w).write(w, data, size, NULL), 0);
    assert_int_equal(blob_end(w, &blob, NULL), 0);
    return blob;
}

static void spoil(const struct side *side, const struct blob *blob, const char *suffix)
{
    mem_auto char *path = mem_printf("%s/blobs/s/%s%s", side->dir.path, blob->digest, suffix);
    assert_int_equal(file_replace(path, "12345678", 8, NULL), 0);
}

static void blobs_are_fetched_and_stay_as_told(void **state)
{
    (void)state;
    buf_auto struct buf text = BUF_INIT;
    struct blob list[4] = {make_there(0), make_there(MIB + 1)};
    assert_int_equal(blob_stage(there.blobs, "s", "abc", 3, &list[2], NULL), 0);
    assert_string_equal(list[2].digest, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    list[3] = list[2];
    assert_int_equal(blob_fetch(here.blobs, "there", "s", list, 4, NULL), ERR_NOT_FOUND);
    assert_int_equal(blob_commit(there.blobs, "s", list, 4, NULL), 0);
    assert_int_equal(blob_fetch(here.blobs, "there", "s", list, 4, NULL), 0);
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(blob_read(here.blobs, "s", &list[i], &text, NULL), 0);
    blob_keep_only(here.blobs, "s", list + 2, 1);
    assert_false(blob_has(here.blobs, "s", &list[1]));
    assert_true(blob_has(here.blobs, "s", &list[2]));
    blob_keep_only(here.blobs, "s", NULL, 0);
    json_auto_t *shelves = blob_shelves(here.blobs, "");
    assert_int_equal(json_array_size(shelves), 0);
}

static struct bandwidth_limits limits_of(void *limits, const char *peer)
{
    (void)peer;
    return *(struct bandwidth_limits *)limits;
}

static void fetch_one(void *list, size_t i)
{
    blob_fetch(here.blobs, "there", "s", (struct blob *)list + i, 1, NULL);
}

/* A second's worth, of which a burst and the last piece of each transfer are not waited for. */
static void check_limit(struct side *side, struct bandwidth_limits *limits)
{
    struct blob list[2] = {make_there(MIB), make_there(MIB)};
    bandwidth_limit_by(side->neighbours, limits_of, limits);
    int64_t begin_us = clock_mono_us();
    thread_parallel_for(THREAD("fetch"), 2, 2, fetch_one, list);
    assert_true(clock_mono_us() - begin_us > 500000);
    assert_true(blob_has(here.blobs, "s", &list[0]) && blob_has(here.blobs, "s", &list[1]));
}

static void a_sender_keeps_the_limit_of_its_peer(void **state)
{
    (void)state;
    static struct bandwidth_limits limits = {.peer = 2 * MIB};
    check_limit(&there, &limits);
}

static void a_receiver_keeps_its_own_limit(void **state)
{
    (void)state;
    static struct bandwidth_limits limits = {.own = 2 * MIB};
    buf_auto struct buf text = BUF_INIT;
    check_limit(&here, &limits);
    bandwidth_metrics(here.neighbours, &text);
    assert_non_null(strstr(text.data, "{peer=\"there\",direction=\"received\"} 2097"));
}

static void no_byte_is_sent_twice(void **state)
{
    (void)state;
    struct blob blob = make_there(2 * MIB);
    line_left = MIB;
    assert_int_equal(blob_fetch_from(here.blobs, "there", "metered", "s", &blob, 1, NULL), ERR_UNAVAILABLE);
    assert_false(blob_has(here.blobs, "s", &blob));
    line_left = MIB;
    assert_int_equal(blob_fetch_from(here.blobs, "there", "metered", "s", &blob, 1, NULL), 0);
    assert_true(blob_has(here.blobs, "s", &blob));
}

static int leave_early(void *blob, const void *data, size_t len, struct err *err)
{
    (void)data;
    assert_int_equal(len, 0);
    assert_false(blob_has(here.blobs, "s", blob));
    return err_set(err, ERR_GONE, "nobody waits");
}

static void who_waits_hears_before_a_blob_is_whole(void **state)
{
    (void)state;
    struct blob blob = make_there(2 * MIB);
    const struct sink waiting = {leave_early, &blob};
    assert_int_equal(blob_fetch_for(here.blobs, "there", "s", &blob, 1, &waiting, NULL), ERR_GONE);
    assert_false(blob_has(here.blobs, "s", &blob));
}

static void damage_is_found_on_either_side(void **state)
{
    (void)state;
    buf_auto struct buf text = BUF_INIT;
    struct blob bad = make_there(8), good = make_there(100);
    spoil(&there, &bad, "");
    assert_int_equal(blob_fetch(here.blobs, "there", "s", &bad, 1, NULL), ERR_CORRUPT);
    assert_false(blob_has(here.blobs, "s", &bad));
    assert_int_equal(blob_read(there.blobs, "s", &bad, &text, NULL), ERR_CORRUPT);
    spoil(&here, &good, ".part");
    assert_int_equal(blob_fetch(here.blobs, "there", "s", &good, 1, NULL), 0);
    assert_int_equal(blob_read(here.blobs, "s", &good, &text, NULL), 0);
}

static void a_question_names_no_path(void **state)
{
    (void)state;
    struct blob blob = make_there(0);
    mem_auto char *around = mem_printf("../s/%s", blob.digest);
    const struct {
        const char *shelf, *digest;
        int code;
    } cases[] = {
        {"s", blob.digest, 0}, {"../blobs/s", blob.digest, ERR_NOT_FOUND}, {"s", around, ERR_BAD_REQUEST}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *q =
            json_pack("{ss s{s{si}}}", "shelf", cases[i].shelf, "blobs", cases[i].digest, "size", 0);
        assert_int_equal(peer_rpc_ask_json(here.neighbours, "there", "blobs", q, 60, NULL, NULL),
                         cases[i].code);
    }
}

static void nobody_waits_for_ever(void **state)
{
    (void)state;
    struct peer_rpc_call *call;
    assert_int_equal(peer_rpc_ask_json(here.neighbours, "there", "silent", NULL, 0, NULL, NULL), ERR_METHOD);
    peer_rpc_serve(there.neighbours, "silent", silent, NULL);
    assert_int_equal(peer_rpc_ask_json(here.neighbours, "there", "silent", NULL, 0, NULL, NULL), ERR_TIMEOUT);
    assert_int_equal(peer_rpc_ask(here.neighbours, "there", "silent", NULL, 3600, &call, NULL), 0);
    peer_rpc_interrupt(here.neighbours);
    assert_int_equal(peer_rpc_finish(call, NULL), ERR_UNAVAILABLE);
    peer_rpc_hang_up(call);
    peer_rpc_withdraw(there.neighbours, "silent"); /* its answers have ended with those who asked */
}

static void agents_leave_room_for_servers(void **state)
{
    (void)state;
    enum { HALF = 32 };
    json_auto_t *of_agent = json_pack("{sb}", "forAgent", true);
    struct peer_rpc_call *calls[HALF + 1];
    peer_rpc_serve(there.neighbours, "silent", silent, NULL);
    for (int i = 0; i <= HALF; i++)
        assert_int_equal(peer_rpc_ask(here.neighbours, "there", "silent", of_agent, 60, &calls[i], NULL),
                         i < HALF ? 0 : ERR_TOO_MANY);
    assert_int_equal(peer_rpc_ask(here.neighbours, "there", "silent", NULL, 60, &calls[HALF], NULL), 0);
    for (int i = 0; i <= HALF; i++)
        peer_rpc_hang_up(calls[i]);
    peer_rpc_withdraw(there.neighbours, "silent");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    TEST(blobs_are_fetched_and_stay_as_told),
    TEST(a_sender_keeps_the_limit_of_its_peer),
    TEST(a_receiver_keeps_its_own_limit),
    TEST(no_byte_is_sent_twice),
    TEST(who_waits_hears_before_a_blob_is_whole),
    TEST(damage_is_found_on_either_side),
    TEST(a_question_names_no_path),
    TEST(nobody_waits_for_ever),
    TEST(agents_leave_room_for_servers),
};
UNIT_MAIN(tests)
