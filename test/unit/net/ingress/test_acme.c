/* Which certificates are ordered, and when. e2e/tests/ingress-acme.sh orders them from a CA. */
#include "world.h"

#include "ingress/acme/record.h"

#define ASKS "'katena.io/acme':'true'"
#define HOST(name) "'rules':[{'host':'" name "'}]"
#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define START_S (1000 * DAY_S)

static void enable(void)
{
    put(INGRESS_SETTINGS, jq("{'metadata':{'namespace':'kube-system','name':'katena-ingress'},'data':{'acme-"
                             "email':'a@b.test'}}"));
    put(INGRESS_ACME, jq("{'metadata':{'namespace':'kube-system','name':'" ACME_RECORD_NAME
                         "'},'data':{'thumbprint':'%043d'}}",
                         0));
}

static void test_a_namespace_orders_only_for_its_own_hosts(void **state)
{
    (void)state;
    enable();
    put_ingress("a", 2020, "", HOST("shop.test"));
    put_in("o", "b", 2021, ASKS,
           "'rules':[{'host':'shop.test'},{'host':'own.test'}],'tls':[{'hosts':['*.own.test'],'secretName':'"
           "s'}]");
    assert_int_equal(json_object_size(plan.orders), 1);
    assert_json(json_at(plan.orders, "o/acme-own.test", "hosts"), "['own.test']");
    assert_int_equal(count_faults("o/b", "CertificateOrderFailed"), 2);
    assert_string_equal(backend_of("http:own.test/.well-known/acme-challenge/"), INGRESS_CHALLENGE);
    assert_string_equal(backend_of("http:shop.test/.well-known/acme-challenge/"), "");
}

static void test_the_secrets_of_others_are_left_alone(void **state)
{
    (void)state;
    enable();
    put_ingress("a", 2020, ASKS, "'tls':[{'hosts':['b.test'],'secretName':'s'}]");
    put_ingress("b", 2020, ASKS, "'tls':[{'hosts':['a.test','b.test'],'secretName':'s'}]");
    assert_json(json_at(plan.orders, "n/s", "hosts"), "['a.test','b.test']");
    assert_int_equal(json_array_size(plan.faults), 0);
    put_secret("n", "s", 1, "");
    put_ingress("c", 2020, ASKS ",'cert-manager.io/cluster-issuer':'x'", HOST("c.test"));
    put_ingress("d", 2020, ASKS, HOST("a.test"));
    assert_int_equal(json_object_size(plan.orders), 0);
}

static void test_a_certificate_is_renewed_in_its_last_third(void **state)
{
    json_auto_t *order = jq("{'hosts':['a','b']}");
    json_auto_t *whole = jq("{'names':['a','b','c'],'from':100,'until':190}"),
                *part = jq("{'names':['a'],'from':100,'until':190}");
    (void)state;
    assert_int_equal(acme_due_at(order, whole), 160);
    assert_int_equal(acme_due_at(order, part), 0);
    assert_int_equal(acme_due_at(order, NULL), 0);
}

/* How many orders are placed within a time, if each is placed as early as it may be. */
static int count_orders(json_t *(*order_of)(int number), bool succeed, int64_t within_s)
{
    json_auto_t *attempts = json_array();
    const char *why;
    int count = 0;
    for (int64_t now_s = START_S;; count++) {
        json_auto_t *order = order_of(count);
        const int64_t at_s = acme_allowed_at(attempts, order, now_s, &why);
        assert_int_equal(at_s > now_s, why != NULL);
        now_s = at_s;
        if (now_s >= START_S + within_s)
            return count;
        json_t *attempt = acme_attempt_add(attempts, order, now_s);
        if (succeed)
            json_object_del(attempt, "error");
    }
}

static json_t *same_host(int number)
{
    return jq("{'secret':'n/s%d','hosts':['a.test']}", number);
}

static json_t *same_host_among_others(int number)
{
    return jq("{'secret':'n%d/s','hosts':['a.test','b%d.test']}", number, number);
}

static json_t *same_domain(int number)
{
    return jq("{'secret':'n/s','hosts':['h%d.a.test']}", number);
}

static json_t *all_different(int number)
{
    return jq("{'secret':'n%d/s','hosts':['a%d.test']}", number, number);
}

static void test_orders_stay_within_the_limits(void **state)
{
    (void)state;
    assert_int_equal(count_orders(same_host, false, HOUR_S), 4);
    assert_int_equal(count_orders(same_host_among_others, false, HOUR_S), 4);
    assert_in_range(count_orders(same_host, false, 30 * DAY_S), 30, 60);
    assert_int_equal(count_orders(same_host, true, 7 * DAY_S), 4);
    assert_int_equal(count_orders(same_domain, true, 7 * DAY_S), 45);
    assert_int_equal(count_orders(same_domain, false, 3 * HOUR_S), 20);
    assert_int_equal(count_orders(all_different, true, 3 * HOUR_S), 200);
}

static void test_a_clock_that_was_ahead_delays_nothing(void **state)
{
    json_auto_t *attempts = json_array(), *order = same_host(0);
    const char *why;
    (void)state;
    acme_attempt_add(attempts, order, START_S + (365 * DAY_S));
    assert_int_equal(acme_allowed_at(attempts, order, START_S, &why), START_S);
    acme_attempt_add(attempts, order, START_S);
    assert_int_equal(json_array_size(attempts), 1);
}

static const struct CMUnitTest tests[] = {
    CASE(test_a_namespace_orders_only_for_its_own_hosts),  CASE(test_the_secrets_of_others_are_left_alone),
    CASE(test_a_certificate_is_renewed_in_its_last_third), CASE(test_orders_stay_within_the_limits),
    CASE(test_a_clock_that_was_ahead_delays_nothing),
};
UNIT_MAIN(tests)
