/* Renewals that are not in the chain, and a clock that is set back (docs/internals/leases.md). */
#include "api_fixture.h"
#include "ledger_cluster.h"

#include "base/clock.h"
#include "chain/block.h"

#include <sys/syscall.h>

#define SECOND_US 1000000LL

static _Atomic int64_t back_us;

/* In place of the C library's, for the whole program. */
int clock_gettime(clockid_t clock, struct timespec *now) /* NOLINT(readability-inconsistent-*) */
{
    int rc = (int)syscall(SYS_clock_gettime, clock, now);
    if (rc || clock != CLOCK_REALTIME)
        return rc;
    int64_t us = now->tv_sec * SECOND_US + now->tv_nsec / 1000 - back_us;
    *now = (struct timespec){us / SECOND_US, us % SECOND_US * 1000};
    return 0;
}

static uint64_t write_lease(struct api_fixture *f, const char *member, const char *value)
{
    mem_auto char *body = mem_printf("{\"spec\":{\"%s\":\"%s\"}}", member, value);
    f->extra.content_type = "application/merge-patch+json";
    struct api_response *response = api_ask(f, API_PATCH, "leases", "default", "l", body);
    assert_int_equal(response->status, 200);
    uint64_t rv = response->rv;
    api_response_free(response);
    return rv;
}

static uint64_t renew(struct api_fixture *f)
{
    char text[64];
    struct tm parts;
    int64_t now_us = clock_wall_us();
    time_t seconds = now_us / SECOND_US;
    size_t len = strftime(text, sizeof(text), "%FT%T", gmtime_r(&seconds, &parts));
    snprintf(text + len, sizeof(text) - len, ".%06dZ", (int)(now_us % SECOND_US));
    return write_lease(f, "renewTime", text);
}

static void test_a_write_comes_after_all_renewals(void **state)
{
    (void)state;
    struct err err;
    struct ledger_state chain;
    struct cluster *cluster = cluster_new_bare(1);
    struct api_fixture f = {.ledger = cluster->nodes[0].ledger};
    snprintf(f.dir, sizeof(f.dir), "%s", cluster->nodes[0].dir.path);
    api_fixture_serve(&f);
    if (ledger_finish_upgrade(f.ledger, 3, &err))
        fail_msg("%s", err.message);
    api_do(
        &f, 201, API_CREATE, "leases", "default", "",
        "{\"metadata\":{\"name\":\"l\"},\"spec\":{\"holderIdentity\":\"a\",\"leaseDurationSeconds\":600}}");
    uint64_t rv = 0;
    for (int i = 0; i < 2 * BLOCK_OUTPUTS_MAX + 8; i++)
        rv = renew(&f);
    ledger_state(f.ledger, &chain);
    assert_true(block_time_of_rv(rv) > chain.head_time_us + 1);
    back_us = clock_wall_us() - chain.head_time_us + SECOND_US / 2;
    assert_true(write_lease(&f, "holderIdentity", "b") > rv);
    api_fixture_end(&f);
    cluster_free(cluster);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_write_comes_after_all_renewals),
};

UNIT_MAIN(tests)
