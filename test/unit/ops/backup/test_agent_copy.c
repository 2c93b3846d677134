/* What a server takes from an agent that may be stolen, and what it lets that read. The target is a
 * directory. */
#include "unit.h"

#include "backup/agent_copy.h"
#include "backup/agent_limits_plan.h"
#include "backup/copy.h"
#include "backup/relay.h"
#include "base/hex.h"
#include "base/rand.h"
#include "cluster/backups.h"
#include "codec/json.h"
#include "json_text.h"
#include "scratch.h"

#include <sys/mount.h>

#define ok(call) assert_int_equal(call, 0)

static struct scratch scratch;
static struct backup_options options;
static struct repository vault;
static struct peer_rpc *server, *agent;
static struct backup_setup setup;
static json_t *others;    /* a copy of the server's own */
static const char *asker; /* the name that the agent's server sets */
static json_t *(*behave)(struct chunks *to);
static int64_t allowance;
static struct err err;

static int dial(void *to_server, const char *node, const char *service, const json_t *question, int *fd,
                struct err *e)
{
    json_auto_t *named = json_deep_copy(question);
    (void)node;
    json_set_str(named, "agent", asker);
    return peer_rpc_answer(to_server ? server : agent, service, named, fd, e);
}

static int send_chunk(void *sink, const char *name, const void *bytes, size_t len, struct err *e)
{
    const struct sink *answer = sink;
    buf_auto struct buf frame = BUF_INIT;
    (void)name;
    flow_put_number(&frame, AGENT_COPY_CHUNK);
    flow_put_text(&frame, bytes, len);
    return answer->write(answer->arg, frame.data, frame.len, e);
}

static int serve(void *arg, const json_t *question, struct sink answer, struct err *e)
{
    struct repository remote = {.remote = {.put = send_chunk, .arg = &answer}, .tags_chunks = true};
    json_auto_t *stored = json_object();
    buf_auto struct buf last = BUF_INIT;
    (void)arg;
    hex_decode(remote.chunk_key, BACKUP_KEY_SIZE, json_str_or_empty(question, "key"));
    json_auto_t *result =
        json_pack("{s{so}}", "volumes", "v", behave(&(struct chunks){.vault = &remote, .stored = stored}));
    flow_put_number(&last, AGENT_COPY_RESULT);
    return answer.write(answer.arg, last.data, last.len, e) ?: peer_rpc_write_json(answer, result, e);
}

static json_t *copy_data(struct chunks *to)
{
    json_auto_t *index = NULL;
    json_t *copy = NULL;
    copy_folder(to, "data", &index, &copy, &(struct err){0});
    return copy;
}

static int begin(void **state)
{
    (void)state;
    scratch_make_in_memory(&scratch);
    if (chdir(scratch.path) || system("mkdir data back; head -c 1M /dev/urandom >data/table"))
        return -1;
    options = (struct backup_options){.target = scratch.path};
    repository_open(&vault, &options, "node", NULL);
    json_auto_t *stored = json_object();
    others = copy_data(&(struct chunks){.vault = &vault, .stored = stored});
    chunks_tag_as(&vault, "uid");
    server = peer_rpc_new("node", dial, NULL);
    agent = peer_rpc_new("till", dial, &server);
    peer_rpc_serve(agent, BACKUPS_SERVICE, serve, NULL);
    setup = (struct backup_setup){.rpc = server, .relay = backup_relay_start(server, "node")};
    asker = "till";
    allowance = INT64_MAX;
    return 0;
}

static int end(void **state)
{
    (void)state;
    backup_relay_stop(setup.relay);
    peer_rpc_withdraw(agent, BACKUPS_SERVICE);
    peer_rpc_free(agent);
    peer_rpc_free(server);
    json_decref(others);
    repository_close(&vault);
    scratch_remove(&scratch);
    return 0;
}

static json_t *run(json_t *(*behaviour)(struct chunks *to))
{
    json_auto_t *stored = json_object();
    json_auto_t *order = jq("{'node':{'metadata':{'name':'till'}},'volumes':[{'metadata':{'name':'v'},"
                            "'spec':{'claimRef':{'namespace':'shop','name':'db'}}}]}");
    behave = behaviour;
    return agent_copy(&setup, &(struct chunks){.vault = &vault, .stored = stored, .deadline_us = INT64_MAX},
                      order, &allowance);
}

static void a_copy_shares_no_chunk_with_others_and_can_be_restored(void **state)
{
    (void)state;
    json_auto_t *result = run(copy_data), *own = json_object(), *foreign = json_object();
    const json_t *copy = json_at(result, "volumes", "v");
    assert_null(json_at(result, "failure"));
    assert_string_equal(json_str(copy, "claim"), "shop/db");
    assert_string_equal(json_str(copy, "agent"), "till");
    ok(copy_folder_back(&vault, copy, "back", &err));
    ok(system("cmp data/table back/table"));
    ok(copy_folder_mark(&vault, copy, own, &err));
    ok(copy_folder_mark(&vault, others, foreign, &err));
    size_t both = json_object_size(own) + json_object_size(foreign);
    json_object_update(own, foreign);
    assert_int_equal(json_object_size(own), both);
}

static json_t *name_another_copy(struct chunks *to)
{
    (void)to;
    return json_deep_copy(others);
}

/* The sweep would take the other's pack for marked, and remove its chunks. */
static json_t *list_another_chunk(struct chunks *to)
{
    json_t *copy = copy_data(to);
    uint8_t id[CHUNK_ID_SIZE];
    hex_decode(id, sizeof(id), json_str(others, "pack"));
    json_object_clear(to->stored);
    chunks_put(to, id, sizeof(id), &(struct err){0});
    json_set_str(copy, "pack", json_object_iter_key(json_object_iter(to->stored)));
    return copy;
}

static json_t *index_another_stream(struct chunks *to)
{
    json_t *copy = copy_data(to);
    chunk_writer_auto struct chunk_writer writer;
    char text[100], stream[CHUNK_NAME_MAX];
    snprintf(text, sizeof(text), "{\"1\":\"%s 0 1\"}", json_str(others, "pack"));
    chunks_begin(&writer, to);
    chunks_write(&writer, text, strlen(text), &(struct err){0});
    chunks_finish(&writer, stream, &(struct err){0});
    json_set_str(copy, "index", stream);
    return copy;
}

static json_t *send_nothing(struct chunks *to)
{
    (void)to;
    return json_object();
}

static void a_copy_that_refers_to_other_data_is_refused(void **state)
{
    (void)state;
    json_t *(*const behaviours[])(struct chunks *) = {name_another_copy, list_another_chunk,
                                                      index_another_stream, send_nothing};
    for (size_t i = 0; i < sizeof(behaviours) / sizeof(*behaviours); i++) {
        json_auto_t *result = run(behaviours[i]);
        assert_null(json_at(result, "volumes", "v"));
        assert_string_equal(json_str(result, "problems", "v"),
                            "agent till: its copy refers to data that it has not sent");
    }
    ok(system("test ! -e node/damaged"));
}

static json_t *last_copy;
static const char *exchanged; /* "pack" or "index" */

static json_t *exchange_one_stream(struct chunks *to)
{
    json_t *copy = json_deep_copy(last_copy);
    (void)to;
    json_set_str(copy, exchanged, json_str(others, exchanged));
    return copy;
}

static void a_copy_is_checked_unless_both_streams_are_the_last_ones(void **state)
{
    (void)state;
    json_auto_t *first = run(copy_data);
    last_copy = json_at(first, "volumes", "v");
    json_auto_t *stored = json_object(),
                *order = json_pack("{s{s{ss}} s[{s{ss}}] s{sO}}", "node", "metadata", "name", "till",
                                   "volumes", "metadata", "name", "v", "before", "v", last_copy);
    ok(copy_folder_mark(&vault, last_copy, stored, &err));
    behave = exchange_one_stream;
    for (int i = 0; i < 2; i++) {
        exchanged = i ? "index" : "pack";
        json_auto_t *result =
            agent_copy(&setup, &(struct chunks){.vault = &vault, .stored = stored, .deadline_us = INT64_MAX},
                       order, &allowance);
        assert_null(json_at(result, "volumes", "v"));
        assert_non_null(strstr(json_str_or_empty(result, "problems", "v"), "data that it has not sent"));
    }
}

static void an_agent_reads_only_what_is_granted_and_only_meanwhile(void **state)
{
    (void)state;
    const char *pack = json_str(others, "pack");
    json_auto_t *question = json_object(), *granted = json_pack("{sb}", pack, true);
    struct backup_grant grant = {.agent = "till", .vault = &vault, .chunks = granted};
    buf_auto struct buf bytes = BUF_INIT;
    backup_grant_open(setup.relay, &grant, question);
    ok(backup_relay_get(agent, question, pack, &bytes, &err));
    assert_int_equal(backup_relay_get(agent, question, json_str(others, "index"), &bytes, &err),
                     ERR_NOT_FOUND);
    asker = "barn";
    assert_int_equal(backup_relay_get(agent, question, pack, &bytes, &err), ERR_FORBIDDEN);
    asker = "till";
    json_auto_t *guessed = json_deep_copy(question);
    json_set_int(guessed, "grant", grant.id ^ 1);
    assert_int_equal(backup_relay_get(agent, guessed, pack, &bytes, &err), ERR_FORBIDDEN);
    backup_grant_close(setup.relay, &grant);
    assert_int_equal(backup_relay_get(agent, question, pack, &bytes, &err), ERR_FORBIDDEN);
}

static json_t *send_until_refused(struct chunks *to)
{
    static uint8_t bytes[64 << 10];
    do
        rand_bytes(bytes, sizeof(bytes));
    while (json_object_size(to->stored) < 1000 && !chunks_put(to, bytes, sizeof(bytes), &(struct err){0}));
    return json_object();
}

static void an_agent_stores_no_more_than_its_allowance(void **state)
{
    (void)state;
    json_auto_t *before = json_object(), *after = json_object();
    ok(chunks_list(&vault, before, &err));
    allowance = 10 * (64 << 10);
    json_auto_t *result = run(send_until_refused);
    assert_non_null(strstr(json_str_or_empty(result, "failure"), "Raise the sizes of its claims"));
    ok(chunks_list(&vault, after, &err));
    assert_int_equal(json_object_size(after) - json_object_size(before), 9);
}

static void an_agent_leaves_space_for_the_servers(void **state)
{
    (void)state;
    static uint8_t bytes[128 << 10];
    if (mount("tmpfs", scratch.path, "tmpfs", 0, "size=4m") != 0) {
        fprintf(stderr, "SKIPPED: mounting is not allowed here\n");
        return;
    }
    json_auto_t *result = run(send_until_refused);
    rand_bytes(bytes, sizeof(bytes));
    int rc = repository_put(&vault, "own", bytes, sizeof(bytes), &err);
    ok(umount2(scratch.path, MNT_DETACH));
    ok(rc);
    assert_non_null(strstr(json_str_or_empty(result, "failure"), "reserved for servers"));
}

static void the_limits_follow_the_claims_and_leave_places_for_others(void **state)
{
    (void)state;
    const int64_t gib = INT64_C(1) << 30;
    json_auto_t *volumes =
        jq("[{'spec':{'capacity':{'storage':'1Gi'}}},{'spec':{'capacity':{'storage':'2Gi'}}},{}]");
    json_auto_t *huge =
        jq("[{'spec':{'capacity':{'storage':'7Ei'}}},{'spec':{'capacity':{'storage':'7Ei'}}}]");
    assert_int_equal(agent_daily_bytes(volumes), 40 * gib);
    assert_true(agent_daily_bytes(huge) > 0);
    assert_int_equal(agent_sent_bytes(30 * gib, 40 * gib, AGENT_DAY_US / 2), 10 * gib);
    assert_int_equal(agent_sent_bytes(30 * gib, 40 * gib, AGENT_DAY_US), 0);

    assert_int_equal(agent_copy_duration_us(4, 4), 0);
    assert_int_equal(agent_copy_duration_us(4, 0), AGENT_DAY_US);
    assert_in_range(agent_copy_duration_us(AGENT_COPIES_MAX - 4, 0), 1, AGENT_DAY_US / 100);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(a_copy_shares_no_chunk_with_others_and_can_be_restored, begin, end),
    cmocka_unit_test_setup_teardown(a_copy_that_refers_to_other_data_is_refused, begin, end),
    cmocka_unit_test_setup_teardown(a_copy_is_checked_unless_both_streams_are_the_last_ones, begin, end),
    cmocka_unit_test_setup_teardown(an_agent_reads_only_what_is_granted_and_only_meanwhile, begin, end),
    cmocka_unit_test_setup_teardown(an_agent_stores_no_more_than_its_allowance, begin, end),
    cmocka_unit_test_setup_teardown(an_agent_leaves_space_for_the_servers, begin, end),
    cmocka_unit_test(the_limits_follow_the_claims_and_leave_places_for_others),
};
UNIT_MAIN(tests)
