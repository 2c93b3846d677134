/* The copies that the volume "data" of node a fails over to, given its sibling "wal". */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "json_text.h"
#include "object/storage.h"
#include "replication/kept_group_plan.h"
#include "volume/local/local_volume_plan.h"

#define COPY(node, number) "'" node "':{'id':'v" #number "','number':" #number "}"
#define NODE(name) "{'metadata':{'name':'" name "'},'status':{'declaredFeatures':['VolumeCopies']}}"
#define B2_C1 "'on':{" COPY("b", 2) "," COPY("c", 1) "}"
#define ROUND(primary, copies) "'round':{'data':{'node':'" primary "','on':{" copies "}}}"

static json_t *volume_at(const char *name, const char *node, const char *members)
{
    json_auto_t *state = jq("{%s}", members);
    mem_auto char *text = json_dumps(state, JSON_COMPACT);
    json_t *volume = json_pack("{s{ss s{ss ss}} s{}}", "metadata", "name", name, "annotations",
                               STORAGE_MADE_BY, STORAGE_KEPT, STORAGE_COPIES, text, "spec");
    local_volume_place(volume, node, "/v/pv_0");
    return volume;
}

/* expected: "NODE:ID " for each source, in their order. */
static void assert_sources(const char *data, const char *wal_node, const char *wal, const char *expected)
{
    json_auto_t *group =
        json_pack("{so so}", "data", volume_at("data", "a", data), "wal", volume_at("wal", wal_node, wal));
    json_auto_t *state = kept_state(json_at(group, "data")), *live = jq("{'b':true,'c':true,'d':true}");
    struct kept_view v = {.volume = json_at(group, "data"), .state = state, .live = live};
    buf_auto struct buf text = BUF_INIT;
    kept_complete_round(&v, group);
    v.matching = kept_matching_sources(&v, group);
    json_auto_t *sources = kept_sources(&v);
    json_decref(v.matching);
    for (size_t i = 0; i < json_array_size(sources); i++) {
        const char *node = json_string_value(json_array_get(sources, i));
        buf_printf(&text, "%s:%s ", node, json_str(state, "on", node, "id"));
    }
    assert_string_equal(buf_str(&text), expected);
}

/* "data" is on a and "wal" on b; node c has neither. */
static void assert_group_node(const char *data, const char *wal, const char *cordoned, const char *pinned,
                              const char *expected)
{
    mem_auto char *of_data = mem_printf("%s%s'on':{}", data, *data ? "," : ""),
                  *of_wal = mem_printf("%s%s'on':{}", wal, *wal ? "," : "");
    json_auto_t *group =
        json_pack("{so so}", "data", volume_at("data", "a", of_data), "wal", volume_at("wal", "b", of_wal));
    json_auto_t *nodes = jq("{'a':" NODE("a") ",'b':" NODE("b") ",'c':{}}");
    json_object_set_new(json_at(nodes, cordoned), "spec", jq("{'unschedulable':true}"));
    struct kept_view v = {.volume = json_at(group, "data"), .nodes = nodes, .live = nodes};
    json_auto_t *in_use = jq("{'%s':true}", pinned);
    assert_string_equal(kept_group_node(&v, group, in_use) ?: "", expected);
}

static void a_split_group_moves_to_one_node(void **state)
{
    (void)state;
    assert_group_node("", "'from':{'node':'a'}", "c", "", "b");
    assert_group_node("", "'from':{'node':'a'}", "b", "", "a");
    assert_group_node("", "'from':{'node':'c','lost':true}", "c", "", "a");
    assert_group_node("", "", "a", "", "b");
    assert_group_node("", "'from':{'node':'a'}", "c", "data", "a");
    assert_group_node("", "", "c", "wal", "b");
    assert_group_node("'from':{'node':'b'}", "'from':{'node':'a'}", "c", "", "a");
    assert_group_node("", "'from':{'node':'a','lost':true},'former':{'a':'/v'}", "c", "", "");
    assert_group_node("", "'from':{'node':'a','lost':true}", "c", "", "b");
    assert_group_node("", "'lacking':{'a':1}", "c", "", "b");
    assert_group_node("'failed':{'b':true}", "'from':{'node':'a'}", "c", "", "a");
    assert_group_node("'failed':{'a':true}", "", "c", "", "");
}

static void an_incomplete_round_is_completed(void **state)
{
    (void)state;
    assert_sources(B2_C1, "a", B2_C1 "," ROUND("a", COPY("c", 3)), "c:v3 b:v2 ");
    assert_sources(B2_C1, "a", B2_C1 "," ROUND("a", COPY("c", 2)), "b:v2 c:v2 ");
    assert_sources(B2_C1, "d", "'on':{}," ROUND("a", COPY("d", 3)), "d:v3 b:v2 c:v1 ");
}

static void an_old_round_and_that_of_another_node_change_nothing(void **state)
{
    (void)state;
    assert_sources(B2_C1, "a", B2_C1 "," ROUND("a", COPY("b", 1)), "b:v2 c:v1 ");
    assert_sources(B2_C1, "a", B2_C1 "," ROUND("a", COPY("d", 2)), "b:v2 c:v1 "); /* withdrawn */
    assert_sources(B2_C1, "d", B2_C1 "," ROUND("d", COPY("c", 3)), "b:v2 c:v1 ");
}

static void a_node_with_copies_of_both_comes_first(void **state)
{
    (void)state;
    assert_sources(B2_C1, "a", "'on':{" COPY("c", 7) "}", "c:v1 b:v2 ");
    assert_sources(B2_C1, "a", "'on':{" COPY("d", 7) "}", "b:v2 c:v1 ");
    assert_sources(B2_C1, "a", "'on':{}", "b:v2 c:v1 ");
}

static void it_follows_a_sibling_that_has_failed_over(void **state)
{
    (void)state;
    assert_sources(B2_C1, "c", "'on':{" COPY("b", 7) "},'from':{'node':'a','source':'c'}", "c:v1 b:v2 ");
    assert_sources(B2_C1, "b", "'on':{" COPY("c", 7) "},'from':{'node':'a'}", "b:v2 c:v1 ");
    assert_sources(B2_C1, "c", "'on':{},'from':{'node':'d','source':'c'}", "b:v2 c:v1 ");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_split_group_moves_to_one_node),
    cmocka_unit_test(an_incomplete_round_is_completed),
    cmocka_unit_test(an_old_round_and_that_of_another_node_change_nothing),
    cmocka_unit_test(a_node_with_copies_of_both_comes_first),
    cmocka_unit_test(it_follows_a_sibling_that_has_failed_over),
};
UNIT_MAIN(tests)
