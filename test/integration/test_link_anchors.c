/* Whom a cluster lets in over a link, which anchors it records, and what an audit concludes from them. */
#include "ledger_cluster.h"
#include "links_fixture.h"
#include "reserved_port.h"

#define CALL_PATIENCE_S 60

static const char *link_name(const struct site *site)
{
    return site == &shop ? "office" : "shop";
}

static void assert_condition(struct site *site, const char *type, const char *reason)
{
    const char *found = site_condition(site, "clusterlinks", link_name(site), type, "reason");
    if (strcmp(found, reason) != 0)
        fail_msg("%s is \"%s\", not \"%s\": %s", type, found, reason,
                 site_condition(site, "clusterlinks", link_name(site), type, "message"));
    bool good = !strcmp(reason, "Anchored") || !strcmp(reason, "Connected");
    if (*reason)
        assert_string_equal(site_condition(site, "clusterlinks", link_name(site), type, "status"),
                            good ? "True" : "False");
}

static json_t *holdings(struct site *site)
{
    json_t *held = links_holdings(site->links, link_name(site), &err);
    assert_non_null(held);
    return held;
}

static json_t *anchors_in(const json_t *held, size_t series)
{
    return json_at(json_array_get(json_at(held, "series"), series), "anchors");
}

/* In the current series. */
static size_t anchor_count(struct site *site)
{
    json_auto_t *held = holdings(site);
    return json_array_size(anchors_in(held, 0));
}

static void write_block(struct site *site)
{
    static int count;
    admin_create(&site->api, "configmaps", "{'metadata':{'name':'c%d'}}", ++count);
}

/* The shop polls after the default anchorInterval. */
static void an_hour_later(void)
{
    time_passes(HOUR_US);
    shop_polls();
}

/* What the shop holds, compared with the office's chain. */
static json_t *compare_at_office(void)
{
    json_auto_t *held = holdings(&shop);
    return links_compare(ledger_store(office.api.ledger), held);
}

/* Names the transaction that has last written the shop's record of the office. */
static struct link_hex last_write_at_shop(void)
{
    link_peer_auto struct link_peer peer;
    assert_int_equal(link_peer_open(&peer, shop.links, "office", "", &err), 0);
    link_record_auto struct link_record record =
        link_record_read(ledger_store(shop.api.ledger), LINKS_ANCHORS, peer.series);
    return link_hex(record.tx_id);
}

/* ---- anchoring ---- */

static void test_each_cluster_records_a_block_of_the_other_once_in_an_interval(void **state)
{
    (void)state;
    shop_polls();
    for (struct site *site = &office; site; site = site == &office ? &shop : NULL) {
        struct site *other = site == &office ? &shop : &office;
        struct block_header header;
        assert_condition(site, "Connected", "Connected");
        assert_condition(site, "Anchored", "Anchored");
        assert_condition(site, "AnchoredByPeer", "Anchored");
        json_auto_t *link = admin_get(&site->api, "clusterlinks", link_name(site));
        uint64_t height = (uint64_t)json_int_or(0, link, "status", "anchorHeight");
        assert_int_equal(blockstore_header_at(ledger_store(other->api.ledger), height, &header, &err), 0);
        assert_string_equal(json_str(link, "status", "anchorHash"), link_hex(header.hash).text);
    }
    uint64_t heights[] = {site_height(&office), site_height(&shop)};
    time_passes(HOUR_US / 2);
    shop_polls();
    assert_int_equal(site_height(&office), heights[0]);
    assert_int_equal(site_height(&shop), heights[1]);
    assert_int_equal(anchor_count(&shop), 1);
    time_passes(HOUR_US / 2);
    shop_polls();
    assert_int_equal(anchor_count(&shop), 2);
    assert_int_equal(anchor_count(&office), 2);
}

static void claim_due(json_t *response)
{
    json_object_set_new(json_at(response, "offer"), "due", json_true());
}

static void test_the_longer_interval_applies(void **state)
{
    (void)state;
    admin_patch(&office.api, "clusterlinks", "shop", "{'spec':{'anchorInterval':'5h'}}");
    site_entry(&office, "clusterlinks", "shop");
    shop_polls();
    uint64_t height = site_height(&office);
    an_hour_later();
    assert_int_equal(site_height(&office), height);
    assert_int_equal(anchor_count(&shop), 1);
    assert_condition(&shop, "Anchored", "Anchored");
    time_passes(2 * HOUR_US);
    shop_polls();
    assert_condition(&shop, "Anchored", "Anchored");
    an_hour_later();
    assert_condition(&shop, "Anchored", "Stale");
    an_hour_later();
    assert_condition(&shop, "Anchored", "Anchored");
    assert_int_equal(anchor_count(&shop), 2);
}

static void drop_signatures(json_t *response)
{
    json_object_del(json_at(response, "offer", "proof"), "signatures");
}

static void drop_validators(json_t *response)
{
    json_object_del(json_at(response, "offer"), "validators");
}

/* Such a proof is of a block for which the office keeps no receipt. */
static void deny_due(json_t *response)
{
    json_object_del(json_at(response, "offer"), "due");
}

static void drop_proof(json_t *response)
{
    json_object_del(json_at(response, "offer"), "proof");
}

/* Has the office sign its statement again with other members, which this takes. */
static void restate(json_t *response, json_t *members)
{
    json_t *offer = json_at(response, "offer"), *statement = json_at(offer, "proof", "statement");
    json_object_update_new(statement, members);
    if (statement)
        json_object_set_new(offer, "proof", links_prove(office.links, statement, NULL, 0, &(struct err){0}));
}

static void address_to_another(json_t *response)
{
    restate(response, json_pack("{ss}", "holder", office.links->chain.text));
}

static void state_another_type(json_t *response)
{
    restate(response, json_pack("{ss}", "type", "export"));
}

static void ignore_the_held_anchor(json_t *response)
{
    restate(response, json_pack("{sn}", "anchor"));
}

static void name_an_earlier_block(json_t *response)
{
    restate(response, links_block(office.links, 1, &(struct err){0}));
}

static void test_only_a_proof_for_this_cluster_and_its_newest_anchor_is_recorded(void **state)
{
    (void)state;
    static const struct {
        void (*alter)(json_t *response);
        const char *reason;
    } forgeries[] = {{drop_proof, "Anchored"},
                     {deny_due, "Anchored"},
                     {ignore_the_held_anchor, "Anchored"},
                     {name_an_earlier_block, "Anchored"},
                     {drop_signatures, "InvalidProof"},
                     {drop_validators, "InvalidProof"},
                     {address_to_another, "InvalidProof"},
                     {state_another_type, "InvalidProof"}};
    wire.alter = drop_proof;
    shop_polls();
    assert_int_equal(anchor_count(&shop), 0);
    wire.alter = NULL;
    shop_polls();
    time_passes(HOUR_US);
    for (size_t i = 0; i < sizeof(forgeries) / sizeof(*forgeries); i++) {
        wire.alter = forgeries[i].alter;
        shop_polls();
        assert_int_equal(anchor_count(&shop), 1);
        assert_condition(&shop, "Anchored", forgeries[i].reason);
    }
    assert_condition(&office, "AnchoredByPeer", "InvalidProof");
    wire.alter = NULL;
    struct link_entry *entry = site_entry(&shop, "clusterlinks", "office");
    entry->offer_us = clock_mono_us() + HOUR_US; /* the pause after an offer has not ended */
    shop_polls();
    assert_int_equal(anchor_count(&shop), 1);
    entry->offer_us = 0;
    shop_polls();
    assert_int_equal(anchor_count(&shop), 2);

    /* The proof that clears a condition before the next anchor is due adds none, whatever it claims. */
    admin_patch(&shop.api, "clusterlinks/status", "office", "{'status':{'conditions':null}}");
    const struct link_hex written = last_write_at_shop();
    wire.alter = claim_due;
    shop_polls();
    assert_condition(&shop, "Anchored", "Anchored");
    assert_string_equal(last_write_at_shop().text, written.text);
}

static void test_a_block_is_offered_only_with_a_quorum_and_a_final_receipt(void **state)
{
    (void)state;
    uint64_t height = site_height(&office);
    office.lacks_quorum = true;
    shop_polls();
    assert_condition(&shop, "Anchored", "Unavailable");
    assert_int_equal(site_height(&office), height);
    office.lacks_quorum = false;
    office.never_final = true;
    shop_polls();
    shop_polls();
    office.never_final = false;
    assert_int_equal(anchor_count(&shop), 0);
    assert_condition(&shop, "Anchored", "Unavailable");
    an_hour_later();
    assert_condition(&shop, "Anchored", "Anchored");
    assert_int_equal(anchor_count(&shop), 1);
}

/* ---- recoveries and audits ---- */

static void test_a_rewritten_history_closes_the_series_until_it_is_accepted(void **state)
{
    (void)state;
    shop_polls();
    struct scratch old_disk = office_copy_disk();
    write_block(&office);
    an_hour_later();
    struct scratch true_disk = office_copy_disk();
    office_restart_from(&old_disk);
    shop_polls();
    assert_condition(&shop, "Anchored", "HistoryRewritten");
    assert_condition(&office, "AnchoredByPeer", "HistoryRewritten");
    for (int i = 0; i < 5; i++)
        write_block(&office);
    json_auto_t *result = compare_at_office(), *held = holdings(&shop);
    const json_t *series = json_array_get(json_at(result, "series"), 0);
    assert_json(json_at(result, "valid"), "false");
    assert_true(json_equal(json_at(series, "lastMatching", "hash"),
                           json_at(json_array_get(anchors_in(held, 0), 0), "hash")));
    assert_true(json_equal(json_at(series, "firstDiffering", "hash"),
                           json_at(json_array_get(anchors_in(held, 0), 1), "hash")));

    const struct link_hex evidence = last_write_at_shop();
    office_restart_from(&true_disk);
    admin_patch(&shop.api, "clusterlinks/status", "office", "{'status':{'conditions':null}}");
    an_hour_later();
    assert_condition(&shop, "Anchored", "HistoryRewritten");
    assert_string_equal(last_write_at_shop().text, evidence.text);

    shop_accepts_office();
    an_hour_later();
    assert_condition(&shop, "Anchored", "Anchored");
    json_auto_t *both = holdings(&shop);
    assert_int_equal(json_array_size(anchors_in(both, 0)), 1);
    assert_true(json_equal(anchors_in(both, 1), anchors_in(held, 0)));
}

static void test_a_new_chain_with_the_same_keys_has_to_be_accepted(void **state)
{
    (void)state;
    struct pki_shared keys;
    struct scratch new_disk;
    shop_polls();
    scratch_make_in_memory(&new_disk);
    assert_int_equal(pki_shared_load(&keys, office.api.pki, &err), 0);
    assert_int_equal(pki_shared_store(&keys, new_disk.path, &err), 0);
    pki_shared_free(&keys);
    office_restart_from(&new_disk);
    site_link(&office, "shop", &shop, "");
    an_hour_later();
    assert_condition(&shop, "Anchored", "ChainChanged");
    assert_condition(&office, "AnchoredByPeer", "ChainChanged");
    json_auto_t *before = compare_at_office();
    assert_json(json_at(before, "valid"), "false");
    assert_json(json_array_get(json_at(before, "series"), 0), "{'anchors':1,'otherChain':true}");

    shop_accepts_office();
    shop_polls();
    assert_condition(&shop, "Anchored", "Anchored");
    json_auto_t *after = compare_at_office();
    assert_json(json_at(after, "valid"), "true");
    assert_json(json_array_get(json_at(after, "series"), 1), "{'anchors':1,'otherChain':true}");
}

static bool audit_is_valid(struct site *site)
{
    json_auto_t *result = links_audit(site->links, NULL, &(struct err){0});
    return json_bool_at(json_array_get(json_at(result, "links"), 0), "valid");
}

static void forge_first_anchor(json_t *response)
{
    json_set_str(json_array_get(anchors_in(json_at(response, "holdings"), 0), 0), "hash",
                 office.links->chain.text);
}

static bool shop_polls_meanwhile;

bool __real_links_sleep(struct links *links, int64_t us);
bool __wrap_links_sleep(struct links *links, int64_t us);

/* An audit at the office sleeps until the shop has connected. It gives up if the shop does not. */
bool __wrap_links_sleep(struct links *links, int64_t us)
{
    if (links != office.links)
        return __real_links_sleep(links, us);
    bool polls = shop_polls_meanwhile;
    shop_polls_meanwhile = false;
    if (polls)
        shop_polls();
    return polls;
}

static void test_an_audit_passes_only_if_the_other_cluster_has_matching_anchors(void **state)
{
    (void)state;
    assert_false(audit_is_valid(&shop));
    shop_polls();
    an_hour_later();
    assert_true(audit_is_valid(&shop));
    assert_null(links_audit(shop.links, "unknown", &err));
    wire.alter = forge_first_anchor;
    assert_false(audit_is_valid(&shop));
    wire.alter = NULL;
    wire.server = NULL;
    assert_false(audit_is_valid(&shop));
    wire.server = office.links;

    assert_false(audit_is_valid(&office));
    shop_polls_meanwhile = true;
    assert_true(audit_is_valid(&office));
    office.lacks_quorum = true;
    assert_null(links_audit(office.links, "shop", &err));
    assert_int_equal(err.code, ERR_UNAVAILABLE);
}

/* ---- access ---- */

/* Takes the message, which is sent with the keys of a site. NULL: the office has refused it, as err says. */
static json_t *call_office(struct site *from, json_t *message)
{
    buf_auto struct buf request = BUF_INIT, response = BUF_INIT;
    struct envelope envelope;
    assert_true(envelope_write_request(&envelope, &from->links->keys, office.links->keys.public_key, message,
                                       &request));
    json_decref(message);
    int rc = links_authenticate(office.links, &request, &err);
    assert_int_equal(links_serve(office.links, &request, &response, &err) == ERR_UNAUTHORIZED,
                     rc == ERR_UNAUTHORIZED);
    return response.len ? envelope_open_response(&envelope, &response) : NULL;
}

static json_t *message_at(int64_t offset_s, const char *operation)
{
    json_int_t now_us = clock_wall_us() + offset_s * LINKS_SECOND_US;
    return json_pack("{sI ss}", "now", now_us, "operation", operation);
}

static void test_only_a_linked_cluster_is_served(void **state)
{
    (void)state;
    shop_polls();
    assert_null(call_office(&office, message_at(0, "holdings")));
    assert_int_equal(err.code, ERR_UNAUTHORIZED);
    buf_auto struct buf claimed = BUF_INIT;
    buf_append(&claimed, shop.links->keys.public_key, LINK_KEY_SIZE);
    assert_int_equal(links_authenticate(office.links, &claimed, &err), ERR_UNAUTHORIZED);
    buf_printf(&claimed, "%100s", "not encrypted with its key");
    assert_int_equal(links_authenticate(office.links, &claimed, &err), ERR_UNAUTHORIZED);

    struct link_identity other;
    assert_true(link_identity_parse(&other, site_identity(&shop)));
    other.key[0] ^= 1;
    mem_auto char *identity = link_identity_print(&other);
    admin_patch(&office.api, "clusterlinks", "shop", "{'spec':{'identity':'%s'}}", identity);
    assert_null(call_office(&shop, message_at(0, "holdings")));
    admin_delete(&office.api, "clusterlinks", "shop");
    shop_polls();
    assert_condition(&shop, "Connected", "Connected"); /* until three polls have failed */
    an_hour_later();
    assert_condition(&shop, "Connected", "Refused");

    site_link(&office, "shop", &shop, "");
    assert_int_equal(anchor_count(&office), 1);
    shop_polls();
    assert_condition(&shop, "Connected", "Connected");
}

/* Takes the message. */
static int64_t status_of(json_t *message)
{
    json_auto_t *response = call_office(&shop, message);
    return !response                           ? err_http_status(err.code)
           : json_bool_at(response, "expired") ? 0
                                               : json_int_or(200, response, "code");
}

static json_t *hello(int poll_s)
{
    json_t *message = message_at(0, "hello");
    json_set_int(message, "pollSeconds", poll_s);
    return message;
}

static void test_old_requests_and_too_many_are_refused(void **state)
{
    (void)state;
    assert_int_equal(status_of(message_at(0, "holdings")), 200);
    assert_int_equal(status_of(message_at(-61, "holdings")), 0);
    assert_int_equal(status_of(message_at(600, "holdings")), 0);
    assert_int_equal(status_of(message_at(0, "unknown")), 400);
    assert_int_equal(status_of(hello(0)), 429);
    assert_int_equal(status_of(hello(86401)), 429);
    assert_int_equal(status_of(hello(30)), 200);
    assert_int_equal(status_of(message_at(0, "export")), 404);

    struct link_entry *entry = site_entry(&office, "clusterlinks", "shop");
    entry->serving = 4;
    assert_int_equal(status_of(message_at(0, "holdings")), 429);
    entry->serving = 3;
    office.links->serving = 12;
    assert_int_equal(status_of(message_at(0, "holdings")), 200);
    assert_int_equal(status_of(message_at(0, "export")), 429);
    office.links->serving = 16;
    assert_int_equal(status_of(message_at(0, "holdings")), 429);
    office.links->serving = 0;
    entry->serving = 0;

    entry->hello_us = entry->export_us = clock_mono_us() + HOUR_US; /* their token buckets are empty */
    assert_int_equal(status_of(hello(30)), 429);
    assert_int_equal(status_of(message_at(0, "export")), 429);
}

static void test_both_sides_report_a_lost_contact(void **state)
{
    (void)state;
    site_pass(&office, "clusterlinks", "shop");
    assert_condition(&office, "Connected", "");
    shop_polls();
    wire.server = NULL;
    shop_polls();
    site_pass(&office, "clusterlinks", "shop");
    assert_condition(&office, "Connected", "Connected");
    time_passes(4 * HOUR_US);
    shop_polls();
    site_pass(&office, "clusterlinks", "shop");
    assert_condition(&shop, "Connected", "Unreachable");
    assert_condition(&office, "Connected", "Unreachable");
    assert_condition(&shop, "Anchored", "Anchored");
}

/* Without a client certificate. */
static int anonymous_status(const char *method, const char *path)
{
    struct https_client *client;
    https_answer_auto struct https_answer answer = {0};
    mem_auto char *url = mem_printf("https://127.0.0.1:%d%s", office.port, path);
    assert_int_equal(https_open(&client, &(struct https_options){.trust = HTTPS_TRUST_ANYBODY}, &err), 0);
    https_do(client, &(struct https_request){method, url, .answer_max = 4096}, &answer, &err);
    https_close(client);
    return answer.status;
}

static void test_over_https_only_the_path_of_links_is_public(void **state)
{
    (void)state;
    setenv("no_proxy", "*", 1);
    site_stop(&office);
    office.port = reserve_port();
    site_start(&office);
    admin_patch(&shop.api, "clusterlinks", "office", "{'spec':{'url':'https://127.0.0.1:%d'}}", office.port);
    shop_polls();
    assert_condition(&shop, "Anchored", "Anchored");
    assert_int_equal(anonymous_status("POST", LINKS_PATH), 401);
    assert_int_equal(anonymous_status("POST", "/katena/v1/links/identity"), 401);
    assert_int_equal(anonymous_status("GET", "/katena/v1/links/anchors?link=shop"), 401);
}

/* ---- signatures ---- */

/* Whether the office signs a statement after these members, which this takes, have been replaced. */
static bool signs(const json_t *statement, json_t *members)
{
    json_auto_t *changed = json_deep_copy(statement), *signatures = NULL;
    json_object_update_new(changed, members);
    return !peer_rpc_ask_json(api_peer_rpc(office.api.server), "node", LINKS_SIGN_SERVICE, changed,
                              CALL_PATIENCE_S, &signatures, &err);
}

static void test_a_node_signs_only_what_its_final_state_confirms(void **state)
{
    (void)state;
    const char *chain = office.links->chain.text, *other = shop.links->chain.text;
    json_auto_t *anchor = links_block(office.links, 2, &err), *set = links_current_set(office.links, &err);
    json_object_update_new(anchor,
                           jq("{'type':'anchor','chain':'%s','holder':'%s','extends':true}", chain, other));
    assert_true(signs(anchor, jq("{}")));
    assert_false(signs(anchor, jq("{'type':'other'}")));
    assert_false(signs(anchor, jq("{'chain':'%s'}", other)));
    assert_false(signs(anchor, jq("{'hash':'%s'}", other)));
    assert_false(signs(anchor, jq("{'time':'2001-01-01T00:00:00Z'}")));
    assert_false(signs(anchor, jq("{'extends':false}")));
    assert_false(signs(anchor, jq("{'anchor':{'height':1,'hash':'%s'}}", other)));
    assert_false(signs(anchor, jq("{'accepted':{'height':1,'hash':'%s'}}", other)));
    assert_true(signs(anchor, jq("{'anchor':{'height':1000,'hash':'%s'},'extends':false}", other)));

    json_object_update_new(set, jq("{'number':2,'previous':'%s'}", statement_digest(set).text));
    await(site_is_final(&office));
    assert_true(signs(set, jq("{}")));
    assert_false(signs(set, jq("{'keys':['%s']}", other)));
}

/* ---- an office of two servers ---- */

#define SERVERS 2

static struct site servers[SERVERS];
static atomic_bool other_refuses;

int __real_peer_rpc_ask_json(struct peer_rpc *n, const char *node, const char *service,
                             const json_t *question, int patience_s, json_t **out, struct err *why);
int __wrap_peer_rpc_ask_json(struct peer_rpc *n, const char *node, const char *service,
                             const json_t *question, int patience_s, json_t **out, struct err *why);

/* The servers of ledger_cluster.h have no HTTP, and are called node-0 and node-1. */
int __wrap_peer_rpc_ask_json(struct peer_rpc *n, const char *node, const char *service,
                             const json_t *question, int patience_s, json_t **out, struct err *why)
{
    (void)patience_s;
    if (strcmp(node, "node") != 0 && other_refuses)
        return err_set(why, ERR_UNAVAILABLE, "connection refused");
    if (strcmp(node, "node") != 0)
        n = api_peer_rpc(servers[node[strlen("node-")] - '0'].api.server);
    return __real_peer_rpc_ask_json(n, "node", service, question, CALL_PATIENCE_S, out, why);
}

static int64_t set_trusted_at_shop(void)
{
    link_peer_auto struct link_peer peer;
    assert_int_equal(link_peer_open(&peer, shop.links, "office", "", &err), 0);
    json_auto_t *view = link_view(&peer);
    return json_int_or(0, view, "trusted");
}

static bool has_one_member(struct cluster *cluster, void *arg)
{
    (void)arg;
    return ledger_reach(cluster->nodes[0].ledger).members == 1 && site_is_final(servers);
}

static void test_a_quorum_signs_and_the_shop_follows_a_change_of_the_servers(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new_bare(SERVERS);
    for (size_t i = 0; i < SERVERS; i++) {
        servers[i] = (struct site){.api.ledger = cluster->nodes[i].ledger};
        snprintf(servers[i].api.dir, sizeof(servers[i].api.dir), "%s", cluster->nodes[i].dir.path);
        admin_register_as(servers[i].api.ledger, cluster_validator(&cluster->nodes[i]));
        site_serve(&servers[i]);
    }
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    assert_int_equal(ledger_finish_upgrade(servers->api.ledger, LINK_LEVEL, &err), 0);
    await(ledger_level(servers->api.ledger) == LINK_LEVEL);
    admin_patch(&shop.api, "clusterlinks", "office", "{'spec':{'identity':'%s'}}", site_identity(servers));
    site_link(servers, "shop", &shop, "");
    wire.server = servers->links;
    other_refuses = true;
    shop_polls();
    assert_condition(&shop, "Anchored", "Unavailable");
    other_refuses = false;
    await((shop_polls(), anchor_count(&shop) == 1));

    assert_int_equal(ledger_remove_validator(servers->api.ledger, "node-1", &err), 0);
    assert_true(cluster_wait(has_one_member, cluster, NULL));
    await((shop_polls(), set_trusted_at_shop() == 2));
    assert_int_equal(anchor_count(&shop), 1);
    time_passes(HOUR_US);
    await((shop_polls(), anchor_count(&shop) == 2));
    for (size_t i = 0; i < SERVERS; i++)
        links_stop(servers[i].links);
    for (size_t i = 0; i < SERVERS; i++) {
        api_local_client_free(servers[i].reader);
        api_fixture_end(&servers[i].api);
    }
    cluster_free(cluster);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, links_set_up, links_tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_each_cluster_records_a_block_of_the_other_once_in_an_interval),
    CASE(test_the_longer_interval_applies),
    CASE(test_only_a_proof_for_this_cluster_and_its_newest_anchor_is_recorded),
    CASE(test_a_block_is_offered_only_with_a_quorum_and_a_final_receipt),
    CASE(test_a_rewritten_history_closes_the_series_until_it_is_accepted),
    CASE(test_a_new_chain_with_the_same_keys_has_to_be_accepted),
    CASE(test_an_audit_passes_only_if_the_other_cluster_has_matching_anchors),
    CASE(test_only_a_linked_cluster_is_served),
    CASE(test_old_requests_and_too_many_are_refused),
    CASE(test_both_sides_report_a_lost_contact),
    CASE(test_over_https_only_the_path_of_links_is_public),
    CASE(test_a_node_signs_only_what_its_final_state_confirms),
    CASE(test_a_quorum_signs_and_the_shop_follows_a_change_of_the_servers),
};
SHARED_MAIN(tests, NULL, links_close_clusters)
