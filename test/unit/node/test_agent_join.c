/* Agents join a real API server over HTTPS, and renew their certificates there. */
#include "http_fixture.h"
#include "json_text.h"

#include "base/thread.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "cluster/agent_request.h"
#include "node/agent_join.h"
#include "node/node_join.h"
#include "pki/join_secret.h"
#include "pki/server_token.h"
#include "request/local.h"

#include <sodium.h>

#define CROWD 6

static const char *const masters[] = {"system:masters"};

static struct site {
    struct http_fixture http;
    struct client *admin;
    char url[40], token[JOIN_TOKEN_MAX];
    struct join_token parsed;
} home, other;
static struct err err;

static void site_open(struct site *site, const struct pki *keys)
{
    http_fixture_open_as(&site->http, "node", keys);
    site->admin = api_local_client(site->http.server, "system:apiserver", masters, 1);
    snprintf(site->url, sizeof(site->url), "https://127.0.0.1:%d", site->http.port);
    if (ledger_finish_upgrade(site->http.ledger, PROGRAM_LEVEL, &err))
        fail_msg("%s", err.message);
}

static void site_close(struct site *site)
{
    api_local_client_free(site->admin);
    http_fixture_close(&site->http);
}

static void make_token(struct site *site, bool single_use)
{
    uint8_t hash[PKI_HASH_SIZE];
    assert_int_equal(pki_ca_hash(hash, pki_ca_cert(site->http.pki), &err), 0);
    join_token_make(&site->parsed, hash);
    join_token_format(site->token, &site->parsed);
    json_auto_t *secret = join_secret_make(&site->parsed, 0, single_use, NULL);
    join_secret_limit_to_agents(secret, "site=north", "edge:NoSchedule");
    assert_int_equal(client_create(site->admin, &kube_secrets, "kube-system", secret, NULL, &err), 0);
}

static int set_up(void **state)
{
    (void)state;
    site_open(&home, NULL);
    make_token(&home, false);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    site_close(&home);
    return 0;
}

static struct agent_join_options agent(const char *dir, const char *name)
{
    return (struct agent_join_options){.data_dir = scratch_file(&home.http.scratch, dir),
                                       .servers = home.url,
                                       .token = home.token,
                                       .name = name};
}

static void joins(struct agent_join_options options)
{
    if (agent_join(&options, &err))
        fail_msg("%s", err.message);
}

static void assert_refused(int code, const char *part)
{
    if (!code || !strstr(err.message, part))
        fail_msg("wanted \"%s\", got %s", part, code ? err.message : "success");
}

static void is_refused(struct agent_join_options options, const char *part)
{
    assert_refused(agent_join(&options, &err), part);
}

static json_t *node_named(const char *name)
{
    json_t *node = NULL;
    assert_int_equal(client_get(home.admin, &kube_nodes, NULL, name, &node, &err), 0);
    return node;
}

static void test_labels_come_from_the_token(void **state)
{
    (void)state;
    struct agent_join_options barn = agent("barn", "barn");
    barn.labels = "site=south";
    is_refused(barn, "--agent --node-label site=south");
    barn.labels = "site=north,katena.io/metered=true";
    barn.taints = "slow:PreferNoSchedule";
    joins(barn);
    json_auto_t *node = node_named("barn"),
                *labels = jq("{'site':'north','katena.io/metered':'true','kubernetes.io/hostname':'barn'}");
    assert_true(json_equal(json_at(node, "metadata", "labels"), labels));
    assert_int_equal(json_array_size(json_at(node, "spec", "taints")), 3); /* with not-ready */
    assert_string_equal(json_str(node, "spec", "podCIDR"), "10.42.0.0/24");
}

static void test_an_agent_token_makes_no_server(void **state)
{
    (void)state;
    struct node_record record = {0};
    const struct node_join_options server = {.data_dir = scratch_file(&home.http.scratch, "server"),
                                             .servers = home.url,
                                             .token = home.token,
                                             .name = "server"};
    assert_refused(node_join(&record, &server, &err), "cannot make a server");

    json_auto_t *secret = NULL;
    mem_auto char *name = mem_printf(JOIN_TOKEN_NAME_PREFIX "%s", home.parsed.id);
    assert_int_equal(client_get(home.admin, &kube_secrets, "kube-system", name, &secret, &err), 0);
    assert_int_equal(join_secret_approval(secret, pki_seal_key(home.http.pki)), JOIN_APPROVED);
    static const char *const fields[] = {JOIN_TOKEN_USAGE, JOIN_TOKEN_LABELS, JOIN_TOKEN_TAINTS};
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        json_auto_t *edited = json_deep_copy(secret);
        join_secret_set_field(edited, fields[i], "true");
        assert_false(join_secret_same(edited, secret));
        assert_int_equal(join_secret_approval(edited, pki_seal_key(home.http.pki)), JOIN_UNDECIDED);
    }
}

static void test_names_are_not_taken_over(void **state)
{
    (void)state;
    joins(agent("barn", "barn"));
    joins(agent("barn", "barn"));
    is_refused(agent("second", "barn"), "katena node remove barn");
    is_refused(agent("second", "node"), "already has another node");
    is_refused(agent("second", "Barn"), "--node-name");
    make_token(&home, true);
    joins(agent("shed", "shed"));
    joins(agent("shed", "shed"));
    is_refused(agent("shed", "silo"), "already used it");
}

static void set_chosen_token(const char *text, bool for_agents)
{
    uint8_t key[SERVER_TOKEN_KEY_SIZE];
    json_auto_t *secret = NULL;
    server_token_public_key(key, pki_seal_key(home.http.pki));
    assert_int_equal(server_token_make(&secret, text, key, &err), 0);
    if (for_agents)
        server_token_for_agents(secret, NULL, NULL);
    assert_int_equal(client_create(home.admin, &kube_secrets, "kube-system", secret, NULL, &err), 0);
}

static void test_chosen_tokens(void **state)
{
    (void)state;
    struct node_record record = {0};
    const struct node_join_options server = {.data_dir = scratch_file(&home.http.scratch, "server"),
                                             .servers = home.url,
                                             .token = home.token,
                                             .name = "barn"};
    set_chosen_token("for-servers", false);
    snprintf(home.token, sizeof(home.token), "for-servers");
    joins(agent("barn", "barn"));
    assert_refused(node_join(&record, &server, &err), "has an agent \"barn\"");
    set_chosen_token("for-agents", true);
    joins(agent("shed", "shed"));
    snprintf(home.token, sizeof(home.token), "K10::node:for-agents");
    joins(agent("silo", "silo"));
    json_auto_t *shed = node_named("shed"), *silo = node_named("silo");
    assert_string_equal(kube_annotation(shed, AGENT_TOKEN), SERVER_TOKEN_ID);
    assert_string_equal(kube_annotation(silo, AGENT_TOKEN), AGENT_TOKEN_ID);
    snprintf(home.token, sizeof(home.token), "for-agents");
    assert_refused(node_join(&record, &server, &err), "not the server token");
    snprintf(home.token, sizeof(home.token), "neither");
    is_refused(agent("mill", "mill"), "agent token or server token");
}

static void test_a_token_for_servers_allows_any_label(void **state)
{
    (void)state;
    set_chosen_token("for-servers", false);
    set_chosen_token("for-agents", true);
    struct agent_join_options barn = agent("barn", "barn");
    barn.labels = "disk=ssd,topology.kubernetes.io/zone=north";
    barn.token = "for-agents";
    is_refused(barn, "cannot label itself");
    barn.token = "for-servers";
    joins(barn);
    json_auto_t *node = node_named("barn");
    assert_string_equal(kube_label(node, "disk"), "ssd");
    assert_string_equal(kube_label(node, "topology.kubernetes.io/zone"), "north");
}

static void join_one(void *arg, size_t i)
{
    const struct agent_join_options *all = arg;
    struct err own;
    agent_join(&all[i], &own);
}

static void test_agents_that_join_together_get_different_cidrs(void **state)
{
    (void)state;
    static const char *const names[CROWD] = {"a", "b", "c", "d", "e", "f"};
    struct agent_join_options all[CROWD];
    json_auto_t *cidrs = json_object();
    for (size_t i = 0; i < CROWD; i++)
        all[i] = agent(names[i], names[i]);
    thread_parallel_for(THREAD("join", .stack_size = 1 << 20), CROWD, CROWD, join_one, all);
    for (size_t i = 0; i < CROWD; i++) {
        json_auto_t *node = node_named(names[i]);
        json_object_set_new(cidrs, json_str(node, "spec", "podCIDR"), json_true());
    }
    assert_int_equal(json_object_size(cidrs), CROWD);
}

static void test_renewal_needs_only_the_key_and_ends_with_the_node(void **state)
{
    (void)state;
    struct agent_join_options barn = agent("barn", "barn");
    struct agent_credentials first, second;
    struct ledger_state before, after;
    assert_int_equal(agent_credentials_load(&first, barn.data_dir, &err), ERR_NOT_FOUND);
    joins(barn);
    assert_int_equal(agent_credentials_load(&first, barn.data_dir, &err), 0);
    barn.token = NULL;
    ledger_state(home.http.ledger, &before);
    assert_int_equal(agent_renew(&barn, &err), 0);
    ledger_state(home.http.ledger, &after);
    assert_int_equal(after.head_height, before.head_height);
    assert_int_equal(agent_credentials_load(&second, barn.data_dir, &err), 0);
    assert_string_not_equal(first.key, second.key);
    assert_in_range((second.renew_s - time(NULL)) / 86400, 240, 245);
    agent_credentials_free(&first);
    agent_credentials_free(&second);

    assert_int_equal(client_delete(home.admin, &kube_nodes, NULL, "barn", NULL, &err), 0);
    assert_int_equal(agent_renew(&barn, &err), ERR_UNAUTHORIZED);
    joins(agent("successor", "barn"));
    assert_int_equal(agent_renew(&barn, &err), ERR_UNAUTHORIZED);
}

static void register_at_other(const char *name)
{
    json_auto_t *node = node_named(name);
    json_auto_t *copy = jq("{'metadata':{'name':'%s','annotations':{'" AGENT_KEY "':'%s'}}}", name,
                           kube_annotation(node, AGENT_KEY));
    assert_int_equal(client_create(other.admin, &kube_nodes, NULL, copy, NULL, &err), 0);
}

static void test_an_unconfirmed_ca_needs_a_new_token(void **state)
{
    (void)state;
    struct agent_join_options barn = agent("barn", "barn");
    joins(barn);
    site_open(&other, NULL);
    barn.servers = other.url;
    assert_int_equal(agent_renew(&barn, &err), ERR_UNAVAILABLE); /* it reports a removal */
    register_at_other("barn");
    assert_refused(agent_renew(&barn, &err), "too few of the servers");
    make_token(&other, false);
    barn.token = other.token;
    assert_int_equal(agent_renew(&barn, &err), 0);
    barn.servers = home.url;
    assert_refused(agent_renew(&barn, &err), "too few of the servers");
    site_close(&other);
}

static void test_the_ca_key_does_not_change_the_pinned_servers(void **state)
{
    (void)state;
    struct agent_join_options barn = agent("barn", "barn");
    const char *path = scratch_file(&home.http.scratch, "barn/agent-credentials.json");
    joins(barn);
    json_auto_t *before = json_load_file(path, 0, NULL);
    site_open(&other, home.http.pki);
    register_at_other("barn");
    barn.servers = other.url;
    assert_int_equal(agent_renew(&barn, &err), 0);
    json_auto_t *after = json_load_file(path, 0, NULL);
    assert_true(json_equal(json_at(before, "trust"), json_at(after, "trust")));
    site_close(&other);
}

static void test_half_of_the_pinned_servers_confirm(void **state)
{
    (void)state;
    uint8_t key[TX_KEY_SIZE], secrets[4][crypto_sign_SECRETKEYBYTES], nonce[AGENT_NONCE_SIZE] = {1};
    struct agent_trust known = {.ca_hash = {1}}, next = {.ca_hash = {2}};
    for (size_t i = 0; i < 4; i++) {
        crypto_sign_keypair(key, secrets[i]);
        agent_trust_add(i < 3 ? &known : &next, key);
    }
    json_auto_t *signatures = agent_trust_sign(&next, nonce, secrets[0]);
    json_object_update_new(signatures, agent_trust_sign(&next, nonce, secrets[3]));
    json_object_update_new(signatures, agent_trust_sign(&known, nonce, secrets[1]));
    assert_false(agent_trust_confirmed(&known, &next, nonce, signatures));
    json_object_update_new(signatures, agent_trust_sign(&next, nonce, secrets[2]));
    assert_true(agent_trust_confirmed(&known, &next, nonce, signatures));
    nonce[0]++;
    assert_false(agent_trust_confirmed(&known, &next, nonce, signatures));

    struct agent_trust upwards = {0}, downwards = {0};
    for (uint8_t i = 0; i <= 40; i++) {
        agent_trust_add(&upwards, (uint8_t[TX_KEY_SIZE]){i});
        agent_trust_add(&downwards, (uint8_t[TX_KEY_SIZE]){(uint8_t)(40 - i)});
    }
    assert_int_equal(upwards.server_count, AGENT_PINS_MAX);
    assert_true(agent_trust_equal(&upwards, &downwards));
}

static void test_a_request_is_signed(void **state)
{
    (void)state;
    static struct agent_join_request request = {.name = "barn", .certificate_key = "mine"};
    uint8_t key[TX_KEY_SIZE], secret[crypto_sign_SECRETKEYBYTES];
    buf_auto struct buf text = BUF_INIT;
    crypto_sign_keypair(key, secret);
    agent_join_request_encode(&text, &request, secret);
    assert_int_equal(agent_join_request_decode(&request, text.data, text.len, &err), 0);
    *strstr(text.data, "mine") = 'w';
    assert_int_equal(agent_join_request_decode(&request, text.data, text.len, &err), ERR_UNAUTHORIZED);
}

#define WITH_SERVER(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    WITH_SERVER(test_labels_come_from_the_token),
    WITH_SERVER(test_an_agent_token_makes_no_server),
    WITH_SERVER(test_names_are_not_taken_over),
    WITH_SERVER(test_chosen_tokens),
    WITH_SERVER(test_a_token_for_servers_allows_any_label),
    WITH_SERVER(test_agents_that_join_together_get_different_cidrs),
    WITH_SERVER(test_renewal_needs_only_the_key_and_ends_with_the_node),
    WITH_SERVER(test_an_unconfirmed_ca_needs_a_new_token),
    WITH_SERVER(test_the_ca_key_does_not_change_the_pinned_servers),
    cmocka_unit_test(test_half_of_the_pinned_servers_confirm),
    cmocka_unit_test(test_a_request_is_signed),
};
UNIT_MAIN(tests)
