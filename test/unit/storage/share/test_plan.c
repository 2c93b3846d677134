/* The export of a shared volume, and the firewall. */
#include "json_text.h"
#include "base/ports.h"
#include "unit.h"

#include "codec/json.h"
#include "object/storage.h"
#include "share/ganesha.h"
#include "share/share_plan.h"
#include "volume/local/local_volume_plan.h"

static json_t *volume, *claim, *pods, *nodes, *volumes;
static bool lacks_port;

/* Takes the export. */
static void set_export(json_t *of, json_t *export)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, export);
    json_set_str(json_object_ensure(json_object_ensure(of, "metadata"), "annotations"), STORAGE_SHARE,
                 buf_str(&text));
    json_decref(export);
}

static int begin(void **state)
{
    (void)state;
    volume =
        jq("{'metadata':{'annotations':{'pv.kubernetes.io/provisioned-by':'katena.io/kept'}},'spec':{}}");
    local_volume_place(volume, "a", "/s/pv_0");
    claim = jq("{'status':{'conditions':[{'type':'Kept','status':'True'}]}}");
    pods = jq("[{'metadata':{'uid':'far'},'spec':{'nodeName':'b'},'status':{'startTime':'t'}},"
              "{'metadata':{'uid':'new'},'spec':{'nodeName':'b'}}]");
    nodes = jq("{'a':{'spec':{},'status':{'addresses':[{'type':'InternalIP','address':'10.0.0.1'}]}},"
               "'b':{'status':{'addresses':[{'type':'InternalIP','address':'10.0.0.2'}]}}}");
    json_auto_t *ready = jq(
        "{'status':{'declaredFeatures':['VolumeCopies'],'conditions':[{'type':'Ready','status':'True'}]}}");
    json_object_update_recursive(json_at(nodes, "b"), ready);
    volumes = json_pack("[O]", volume);
    return 0;
}

static int end(void **state)
{
    (void)state;
    json_t *const all[] = {volume, claim, pods, nodes, volumes};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
        json_decref(all[i]);
    return 0;
}

static json_t *wanted(void)
{
    return share_wanted(&(struct share_view){volume, claim, pods, nodes, volumes}, &lacks_port);
}

static void test_it_lists_remote_pods_at_a_free_port(void **state)
{
    (void)state;
    json_array_append_new(volumes, json_object());
    set_export(json_array_get(volumes, 1), jq("{'node':'a','port':20490}"));
    json_auto_t *export = wanted();
    json_auto_t *expected =
        jq("{'node':'a','path':'/s/pv_0','address':'10.0.0.1','port':20491,'pods':{'far':'10.0.0.2'}}");
    assert_true(json_equal(export, expected));
    set_export(volume, json_incref(export));
    json_array_remove(volumes, 1);
    json_auto_t *again = wanted();
    assert_true(json_equal(again, expected));
    json_array_clear(pods);
    assert_null(wanted());
}

static void test_it_stops_only_for_a_volume_that_can_move(void **state)
{
    (void)state;
    set_export(volume, wanted());
    json_object_set_new(json_at(nodes, "a", "spec"), "unschedulable", json_true());
    json_auto_t *stopped = wanted();
    assert_true(json_bool_at(stopped, "stopped") && json_at(stopped, "pods", "far"));
    set_export(volume, json_incref(stopped));
    json_set_str(json_array_get(json_at(claim, "status", "conditions"), 0), "status", "False");
    json_auto_t *resumed = wanted();
    assert_true(!json_at(resumed, "stopped") && json_at(resumed, "pods", "far"));
}

static void test_it_goes_on_if_no_node_can_take_the_volume(void **state)
{
    (void)state;
    set_export(volume, wanted());
    json_object_set_new(json_at(nodes, "a", "spec"), "unschedulable", json_true());
    json_object_set_new(json_at(nodes, "b"), "metadata", jq("{'annotations':{'katena.io/agent-key':'00'}}"));
    json_auto_t *kept = wanted();
    assert_true(kept && !json_at(kept, "stopped"));

    json_t *annotations = json_at(volume, "metadata", "annotations");
    json_set_str(annotations, STORAGE_MADE_BY, STORAGE_MIRRORED);
    json_set_str(annotations, STORAGE_MIRROR, "{\"inSync\": true}");
    json_auto_t *staying = wanted();
    assert_true(staying && !json_at(staying, "stopped"));
    json_set_str(annotations, STORAGE_MIRROR, "{\"inSync\": true, \"target\": \"b\"}");
    json_auto_t *leaving = wanted();
    assert_true(json_bool_at(leaving, "stopped"));
}

static void test_it_says_when_the_ports_are_taken(void **state)
{
    (void)state;
    for (int port = PORT_SHARES_FIRST; port <= PORT_SHARES_LAST; port++) {
        json_decref(wanted());
        assert_false(lacks_port);
        json_array_insert_new(volumes, 0, json_object());
        set_export(json_array_get(volumes, 0), jq("{'node':'a','port':%d}", port));
    }
    assert_null(wanted());
    assert_true(lacks_port);
}

static void test_only_addresses_get_into_the_rules(void **state)
{
    (void)state;
    buf_auto struct buf own = BUF_INIT, other = BUF_INIT;
    set_export(volume,
               jq("{'node':'a','address':'fd00::1','port':20490,'pods':{'x':'fd00::2','y':'::/0 accept'}}"));
    share_put_rules(&own, volumes, "a");
    share_put_rules(&other, volumes, "b");
    assert_non_null(
        strstr(buf_str(&own), "ip6 saddr fd00::2 tcp sport < 1024 tcp dport 20490 accept\ntcp dport"));
    assert_null(strstr(buf_str(&own), "/0"));
    assert_int_equal(other.len, 0);
}

/* Nothing can be created below these data directories, so no server starts. */
static void test_only_plain_addresses_and_paths_get_into_the_configuration(void **state)
{
    (void)state;
    json_auto_t *plain = jq("{'address':'192.0.2.1'}"), *odd = jq("{'address':'192.0.2.1; }'}");
    struct err err;
    assert_int_equal(ganesha_serve("/dev/null", "v", odd, &err), ERR_INVALID);
    assert_int_equal(ganesha_serve("/dev/null/\"", "v", plain, &err), ERR_INVALID);
    assert_int_not_equal(ganesha_serve("/dev/null", "v", plain, &err), ERR_INVALID);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_it_lists_remote_pods_at_a_free_port, begin, end),
    cmocka_unit_test_setup_teardown(test_it_stops_only_for_a_volume_that_can_move, begin, end),
    cmocka_unit_test_setup_teardown(test_it_goes_on_if_no_node_can_take_the_volume, begin, end),
    cmocka_unit_test_setup_teardown(test_it_says_when_the_ports_are_taken, begin, end),
    cmocka_unit_test_setup_teardown(test_only_addresses_get_into_the_rules, begin, end),
    cmocka_unit_test(test_only_plain_addresses_and_paths_get_into_the_configuration),
};

UNIT_MAIN(tests)
