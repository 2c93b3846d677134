/* Which certificates are ordered, and when. e2e/tests/ingress/ingress-acme.sh orders them from a CA. */
#include "world.h"

#include "ingress/acme/record.h"

#include <sys/param.h>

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
        const int64_t at_s = acme_allowed_at(attempts, order, false, NULL, now_s, &why);
        assert_int_equal(at_s > now_s, why != NULL);
        now_s = at_s;
        if (now_s >= START_S + within_s)
            return count;
        json_t *attempt = acme_attempt_add(attempts, order, false, now_s);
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

static json_t *same_domain_in_all_namespaces(int number)
{
    return jq("{'secret':'n%d/s','hosts':['h%d.a.co.uk']}", number, number);
}

static json_t *same_suffix(int number)
{
    return jq("{'secret':'n/s','hosts':['www.a%d.co.uk']}", number);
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
    assert_int_equal(count_orders(same_domain, true, 7 * DAY_S), 30);
    assert_int_equal(count_orders(same_domain_in_all_namespaces, true, 7 * DAY_S), 45);
    assert_int_equal(count_orders(same_suffix, true, 3 * HOUR_S), 134);
    assert_int_equal(count_orders(same_domain, false, 3 * HOUR_S), 20);
    assert_int_equal(count_orders(all_different, true, 3 * HOUR_S), 200);
}

static json_t *certificate_for(const json_t *order, int64_t from_s, int64_t lifetime_s)
{
    return json_pack("{sO sI sI}", "names", json_at(order, "hosts"), "from", (json_int_t)from_s, "until",
                     (json_int_t)from_s + lifetime_s);
}

/* Renews a certificate for a month, at a CA where so many attempts fail before each success. */
static void assert_renewed_in_time(int64_t lifetime_s, int failures)
{
    json_auto_t *attempts = json_array(), *issued = json_object(), *order = same_host(0),
                *certificate = certificate_for(order, START_S, lifetime_s);
    const char *why;
    int64_t now_s = START_S;
    for (int count = 1; now_s < START_S + (30 * DAY_S); count++) {
        now_s = MAX(now_s, acme_due_at(order, certificate));
        acme_issued_add(issued, order, certificate);
        const bool renewal = acme_is_renewal(issued, order);
        now_s = acme_allowed_at(attempts, order, renewal, acme_if_issued(issued, order, certificate), now_s,
                                &why);
        assert_true(now_s < json_int_or(0, certificate, "until"));
        json_t *attempt = acme_attempt_add(attempts, order, renewal, now_s);
        if (count % (failures + 1))
            continue;
        json_decref(certificate);
        certificate = certificate_for(order, now_s, lifetime_s);
        acme_attempt_succeed(attempt, certificate, now_s);
    }
}

static void test_no_limit_lets_a_certificate_expire(void **state)
{
    (void)state;
    assert_renewed_in_time(DAY_S, 0);
    assert_renewed_in_time(DAY_S, 9);
    assert_renewed_in_time(6 * DAY_S, 9);
    assert_renewed_in_time(4 * HOUR_S, 7);
}

static void test_a_certificate_that_is_due_at_once_is_not_ordered_in_a_loop(void **state)
{
    json_auto_t *attempts = json_array(), *order = same_host(0),
                *certificate = certificate_for(order, START_S - (9 * DAY_S), 10 * DAY_S);
    const char *why;
    (void)state;
    for (int i = 0; i < 4; i++)
        acme_attempt_succeed(acme_attempt_add(attempts, order, true, START_S), certificate, START_S);
    assert_int_equal(acme_allowed_at(attempts, order, true, certificate, START_S, &why),
                     START_S + (DAY_S / 2));
}

static void test_other_namespaces_cannot_keep_a_host_from_its_certificate(void **state)
{
    json_auto_t *attempts = json_array(), *issued = json_object(),
                *own = jq("{'secret':'own/s','hosts':['www.a.co.uk']}"),
                *certificate = certificate_for(own, START_S, 90 * DAY_S);
    const char *why;
    (void)state;
    for (int i = 0; i < 200; i++) {
        json_auto_t *order = same_domain_in_all_namespaces(i);
        json_object_del(acme_attempt_add(attempts, order, false, START_S), "error");
    }
    assert_false(acme_is_renewal(issued, own));
    assert_int_equal(acme_allowed_at(attempts, own, false, NULL, START_S, &why), START_S + (7 * DAY_S));

    acme_issued_add(issued, own, certificate);
    mem_auto char *text = json_dumps(issued, 0);
    json_auto_t *record = json_pack("{s{ss}}", "data", "issued", text);
    json_auto_t *later = acme_issued(record, START_S + (100 * DAY_S)),
                *too_late = acme_issued(record, START_S + (200 * DAY_S));
    assert_true(acme_is_renewal(later, own));
    assert_int_equal(json_object_size(too_late), 0);
    assert_int_equal(acme_allowed_at(attempts, own, true, NULL, START_S, &why), START_S);
}

static void test_a_planted_certificate_does_not_shorten_the_pause(void **state)
{
    json_auto_t *attempts = json_array(), *issued = json_object(), *order = same_host(0),
                *genuine = certificate_for(order, START_S, 90 * DAY_S),
                *expired = certificate_for(order, START_S - 1, 1),
                *of_others = certificate_for(order, START_S + (90 * DAY_S) - 1, 1);
    const char *why;
    (void)state;
    json_object_set_new(of_others, "names", json_array());
    acme_issued_add(issued, order, genuine);
    acme_attempt_add(attempts, order, true, START_S);
    assert_int_equal(
        acme_allowed_at(attempts, order, true, acme_if_issued(issued, order, expired), START_S, &why),
        START_S + 60);
    assert_int_equal(
        acme_allowed_at(attempts, order, true, acme_if_issued(issued, order, of_others), START_S, &why),
        START_S + 60);
}

static void test_a_clock_that_was_ahead_delays_nothing(void **state)
{
    json_auto_t *attempts = json_array(), *order = same_host(0);
    const char *why;
    (void)state;
    acme_attempt_add(attempts, order, false, START_S + (365 * DAY_S));
    assert_int_equal(acme_allowed_at(attempts, order, false, NULL, START_S, &why), START_S);
    acme_attempt_add(attempts, order, false, START_S);
    assert_int_equal(json_array_size(attempts), 1);
}

static const struct CMUnitTest tests[] = {
    CASE(test_a_namespace_orders_only_for_its_own_hosts),
    CASE(test_the_secrets_of_others_are_left_alone),
    CASE(test_a_certificate_is_renewed_in_its_last_third),
    CASE(test_orders_stay_within_the_limits),
    CASE(test_no_limit_lets_a_certificate_expire),
    CASE(test_a_certificate_that_is_due_at_once_is_not_ordered_in_a_loop),
    CASE(test_other_namespaces_cannot_keep_a_host_from_its_certificate),
    CASE(test_a_planted_certificate_does_not_shorten_the_pause),
    CASE(test_a_clock_that_was_ahead_delays_nothing),
};
UNIT_MAIN(tests)
