/* Which flow a request belongs to, and when it gets its seat. */
#include "json_text.h"

#include "fairness/seats.h"

#define LEVEL(name, limits) \
    "{'metadata':{'name':'" name "'},'spec':{'limited':{'nominalConcurrencyShares':1," limits "}}}"
#define QUEUES "'limitResponse':{'queuing':{'queues':4,'handSize':2,'queueLengthLimit':2}}"

static struct seats *seats;
static struct seat all[16];
static size_t entered, woken;

static void wake(struct seat *seat)
{
    woken = (size_t)(seat - all);
}

static void configure(const char *levels)
{
    json_auto_t *list = jq("[%s]", levels);
    seats_configure(seats, list);
}

static void enter(int count, const char *level, const char *user, enum seat_state wanted)
{
    for (; count; count--) {
        all[entered].wake = wake;
        assert_int_equal(seats_enter(seats, &(struct flow_class){"s", level, "", user}, &all[entered++]),
                         wanted);
    }
}

static int end(void **state)
{
    (void)state;
    while (entered)
        seats_leave(seats, &all[--entered]);
    seats_free(seats);
    return 0;
}

static void test_flows_take_turns(void **state)
{
    (void)state;
    seats = seats_new(2);
    configure(LEVEL("a", QUEUES));
    enter(2, "a", "greedy", SEAT_TAKEN);
    enter(4, "a", "greedy", SEAT_AWAITED);
    enter(1, "a", "greedy", SEAT_REFUSED);
    enter(1, "a", "modest", SEAT_AWAITED);
    seats_leave(seats, &all[2]); /* gives up */
    seats_leave(seats, &all[0]);
    assert_int_equal(woken, 3);
    seats_leave(seats, &all[1]);
    assert_int_equal(woken, 7);
    configure("");
    assert_int_equal(all[5].state, SEAT_TAKEN);
}

static void test_what_is_lent_comes_back_at_once(void **state)
{
    (void)state;
    seats = seats_new(8);
    configure(LEVEL("a", QUEUES) "," LEVEL("b", "'lendablePercent':50"));
    enter(6, "a", "x", SEAT_TAKEN);
    enter(1, "a", "x", SEAT_AWAITED);
    enter(4, "b", "x", SEAT_TAKEN);
    enter(1, "b", "x", SEAT_REFUSED);
    seats_leave(seats, &all[0]);
    seats_leave(seats, &all[1]);
    assert_int_equal(all[6].state, SEAT_AWAITED);
    seats_leave(seats, &all[7]);
    assert_int_equal(all[6].state, SEAT_TAKEN);
}

#define SCHEMA(uid, precedence, level, subject, rules)                        \
    "{'metadata':{'uid':'" uid "'},'spec':{'matchingPrecedence':" #precedence \
    ",'priorityLevelConfiguration':{'name':'" level "'},'rules':[{'subjects':[{" subject "}]," rules "}]}}"
#define ON(resource) \
    "'resourceRules':[{'verbs':['get'],'apiGroups':[''],'namespaces':['*'],'resources':['" resource "']}]"

static void test_the_first_schema_that_matches_counts(void **state)
{
    (void)state;
    static const char *const groups[] = {"g"};
    static const struct {
        const char *user, *namespace, *sub, *path, *schema;
    } cases[] = {
        {"system:serviceaccount:n:a", "n", "log", NULL, "logs"},
        {"system:serviceaccount:n:a", "n", "", NULL, "rest"},
        {"system:serviceaccount:nn:a", "n", "log", NULL, "rest"},
        {"jane", "", "", NULL, ""},
        {"jane", "", "", "/livez/ping", "paths"},
        {"jane", "", "", "/livezz", ""},
        {"janet", "", "", "/livez", ""},
    };
    json_auto_t *levels = jq("[" LEVEL("a", QUEUES) "]");
    json_auto_t *schemas =
        jq("[%s,%s,%s,%s]", SCHEMA("rest", 9, "a", "'group':{'name':'g'}", ON("*")),
           SCHEMA("dangling", 2, "none", "'user':{'name':'*'}", ON("*")),
           SCHEMA("logs", 3, "a", "'serviceAccount':{'namespace':'n','name':'*'}", ON("pods/log")),
           SCHEMA("paths", 4, "a", "'user':{'name':'jane'}",
                  "'nonResourceRules':[{'verbs':['*'],'nonResourceURLs':['/livez']}]"));
    struct flows *flows = flows_new(schemas, levels);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct rbac_attributes request = {
            cases[i].user, groups, 1, "get", "", "pods", cases[i].sub, cases[i].namespace, "", cases[i].path};
        struct flow_class class;
        assert_string_equal(flows_classify(flows, &request, &class) ? class.schema_uid : "", cases[i].schema);
    }
    flows_free(flows);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_flows_take_turns, end),
    cmocka_unit_test_teardown(test_what_is_lent_comes_back_at_once, end),
    cmocka_unit_test(test_the_first_schema_that_matches_counts),
};
UNIT_MAIN(tests)
