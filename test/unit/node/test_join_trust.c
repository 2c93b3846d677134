/* A joining server or agent trusts only the CA certificate that its token covers. */
#include "https_server.h"
#include "scratch.h"

#include "node/agent_join.h"
#include "node/node_join.h"
#include "pki/join_token.h"

static struct scratch scratch;
static struct pki *cluster, *foreign;
static char token[JOIN_TOKEN_MAX];
static struct err err;

/* What the server presents as the cluster's CA, and how many requests it gets after that one. */
static const char *bundle;
static atomic_int further_requests;

static int answer(struct MHD_Connection *connection, const char *path, const struct buf *body,
                  struct buf *out)
{
    (void)connection, (void)body;
    if (!strcmp(path, "/katena/v1/ca")) {
        buf_puts(out, bundle);
        return MHD_HTTP_OK;
    }
    further_requests++;
    buf_puts(out, "{\"message\":\"no further\"}");
    return MHD_HTTP_CONFLICT;
}

static struct pki *make_pki(const char *name)
{
    struct pki *pki = NULL;
    const struct pki_options options = {.data_dir = scratch_file(&scratch, name), .node_name = name};
    assert_int_equal(mkdir(options.data_dir, 0700), 0);
    if (pki_open(&pki, &options, &err))
        fail_msg("%s", err.message);
    return pki;
}

static int setup(void **state)
{
    (void)state;
    uint8_t hash[PKI_HASH_SIZE];
    struct join_token parsed;
    scratch_make(&scratch);
    cluster = make_pki("cluster");
    foreign = make_pki("foreign");
    assert_int_equal(pki_ca_hash(hash, pki_ca_cert(cluster), &err), 0);
    join_token_make(&parsed, hash);
    join_token_format(token, &parsed);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pki_close(cluster);
    pki_close(foreign);
    scratch_remove(&scratch);
    return 0;
}

static void assert_failure(int code, const char *part)
{
    if (!code || !strstr(err.message, part))
        fail_msg("wanted \"%s\", got %s", part, code ? err.message : "success");
}

/* A server and an agent try to join at an HTTPS server with the certificate of serving. Returns how many
 * requests they have sent after the one for the CA. */
static int join_both(const struct pki *serving, const char *presented, const char *secret, const char *why)
{
    struct https_server server = {.answer = answer};
    struct node_record record = {0};
    bundle = presented;
    further_requests = 0;
    https_server_start(&server, serving);
    mem_auto char *url = mem_printf("https://127.0.0.1:%d", server.port);
    const struct node_join_options as_server = {
        .data_dir = scratch_file(&scratch, "server"), .servers = url, .token = secret, .name = "server"};
    assert_failure(node_join(&record, &as_server, &err), why);
    const struct agent_join_options as_agent = {
        .data_dir = scratch_file(&scratch, "agent"), .servers = url, .token = secret, .name = "agent"};
    assert_failure(agent_join(&as_agent, &err), why);
    https_server_stop(&server);
    return further_requests;
}

static void test_the_ca_of_the_token_is_trusted(void **state)
{
    (void)state;
    assert_int_equal(join_both(cluster, pki_ca_cert(cluster), token, "no further"), 2);
}

static void test_another_ca_is_not(void **state)
{
    (void)state;
    assert_int_equal(join_both(foreign, pki_ca_cert(foreign), token, "it has a different CA"), 0);
}

/* A server token proves one CA later on, so it covers no second one either. */
static void test_no_further_certificate_is_trusted_with_it(void **state)
{
    (void)state;
    const char *own = pki_ca_cert(cluster), *extra = pki_ca_cert(foreign);
    mem_auto char *after = mem_printf("%s%s", own, extra), *before = mem_printf("%s%s", extra, own);
    const char *const bundles[] = {after, before}, *const secrets[] = {token, "a server token"};
    for (size_t i = 0; i < 2; i++)
        for (size_t k = 0; k < 2; k++)
            assert_int_equal(join_both(foreign, bundles[i], secrets[k], "not with the CA of a katena"), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_the_ca_of_the_token_is_trusted, setup, teardown),
    cmocka_unit_test_setup_teardown(test_another_ca_is_not, setup, teardown),
    cmocka_unit_test_setup_teardown(test_no_further_certificate_is_trusted_with_it, setup, teardown),
};
UNIT_MAIN(tests)
