/* Lists with selectors show what the whole list has of them, whatever has happened to their index. */
#include "api_fixture.h"
#include "ledger_cluster.h"

#include "watch/list.h"

#define OBJECTS 80
#define FILLER 4000 /* together they are worth an index */
#define VALUES 12

static uint32_t rng;
static unsigned draw(unsigned below)
{
    rng = rng * 1664525 + 1013904223;
    return (rng >> 16) % below;
}

static const char *namespace_of(unsigned number)
{
    return number % 8 ? "default" : "kube-public";
}

/* A ConfigMap or Secret with the label l, and an Event with that reason. */
static void put(struct api_fixture *f, const char *resource, unsigned number, unsigned value)
{
    char name[16], filler[FILLER + 1] = "";
    memset(filler, 'x', FILLER);
    snprintf(name, sizeof(name), "o%u", number);
    const char *namespace = namespace_of(number);
    mem_auto char *rest =
        strcmp(resource, "events")
            ? mem_strdup("")
            : mem_printf(",\"reason\":\"v%u\",\"involvedObject\":{\"namespace\":\"%s\"}", value, namespace);
    mem_auto char *body = mem_printf(
        "{\"metadata\":{\"name\":\"%s\",\"labels\":{\"l\":\"v%u\"},\"annotations\":{\"l\":\"%s\"}}%s}", name,
        value, filler, rest);
    struct api_response *response = api_ask(f, API_CREATE, resource, namespace, "", body);
    if (response->status != 201)
        api_do(f, 200, API_UPDATE, resource, namespace, name, body);
    api_response_free(response);
}

static void fill(struct api_fixture *f, const char *resource)
{
    for (unsigned i = 0; i < OBJECTS; i++)
        put(f, resource, i, i % VALUES);
}

static void change(struct api_fixture *f, const char *resource)
{
    char name[16];
    unsigned number = draw(OBJECTS + 10);
    snprintf(name, sizeof(name), "o%u", number);
    if (draw(8))
        put(f, resource, number, draw(VALUES));
    else
        api_response_free(api_ask(f, API_DELETE, resource, namespace_of(number), name, NULL));
}

/* Out of the whole list. */
static json_t *those_with(struct api_fixture *f, const char *resource, const char *namespace,
                          const char *value)
{
    json_auto_t *all = api_ok(f, 200, API_LIST, resource, namespace, "", NULL);
    json_t *found = json_array(), *item;
    size_t i;
    json_array_foreach(json_at(all, "items"), i, item)
    {
        if (!strcmp(json_str_or_empty(item, "metadata", "labels", "l"), value))
            json_array_append(found, item);
    }
    return found;
}

static void ask_for(struct api_fixture *f, const char *resource, const char *value)
{
    static char selector[32];
    bool by_field = !strcmp(resource, "events");
    snprintf(selector, sizeof(selector), "%s=%s", by_field ? "reason" : "l", value);
    *(by_field ? &f->extra.field_selector : &f->extra.label_selector) = selector;
}

/* In pages, with changes between them; limit 0: at once. */
static void expect_selected(struct api_fixture *f, const char *resource, const char *namespace,
                            unsigned number, int limit)
{
    char value[8];
    snprintf(value, sizeof(value), "v%u", number);
    json_auto_t *expected = those_with(f, resource, namespace, value), *found = json_array(), *page = NULL;
    do {
        ask_for(f, resource, value);
        f->extra.limit = limit;
        f->extra.continue_token = json_str(page, "metadata", "continue");
        json_t *next = api_ok(f, 200, API_LIST, resource, namespace, "", NULL);
        json_decref(page);
        page = next;
        json_array_extend(found, json_at(page, "items"));
        if (limit)
            change(f, resource);
    } while (json_str(page, "metadata", "continue"));
    assert_int_equal(json_array_size(found), json_array_size(expected));
    assert_true(json_equal(found, expected));
}

/* Whether a list comes to its end without looking at half of the objects. */
static bool is_short(struct api_fixture *f, const char *resource, const char *value)
{
    buf_auto struct buf text = BUF_INIT;
    ask_for(f, resource, value);
    struct api_response *response = api_ask(f, API_LIST, resource, "default", "", NULL);
    api_list_allow(response->list, OBJECTS * FILLER / 2);
    while (api_list_next(response->list, &text))
        ;
    bool ended = !api_list_paused(response->list);
    api_response_free(response);
    return ended;
}

static const char *const resources[] = {"configmaps", "secrets", "events"};

static void test_a_second_search_looks_at_few(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++) {
        fill(&f, resources[i]);
        assert_false(is_short(&f, resources[i], "v1"));
        assert_false(is_short(&f, resources[i], "v1")); /* one that was broken off leaves no index */
        expect_selected(&f, resources[i], "default", 1, 0);
        put(&f, resources[i], 1, 2);
        assert_true(is_short(&f, resources[i], "v2"));
        expect_selected(&f, resources[i], "default", 2, 0);
    }
    api_fixture_close(&f);
}

static void test_among_changes(void **state)
{
    (void)state;
    struct api_fixture f;
    rng = (uint32_t)clock_wall_us();
    printf("seed %u\n", rng);
    api_fixture_open(&f);
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++) {
        fill(&f, resources[i]);
        for (int round = 0; round < 40; round++) {
            for (unsigned n = round == 20 ? 150 : draw(5); n > 0; n--) /* once too many to catch up with */
                change(&f, resources[i]);
            expect_selected(&f, resources[i], draw(2) ? "default" : "", draw(VALUES + 1), (int)draw(4));
        }
    }
    api_fixture_close(&f);
}

/* A reader that is slow goes on in newer snapshots. */
static void test_the_keys_hold_in_later_snapshots(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    fill(&f, "configmaps");
    expect_selected(&f, "configmaps", "default", 1, 0);
    json_auto_t *expected = those_with(&f, "configmaps", "default", "v2");
    ask_for(&f, "configmaps", "v2");
    struct api_response *response = api_ask(&f, API_LIST, "configmaps", "default", "", NULL);
    list_set_hold(response->list, -1);
    put(&f, "configmaps", 2, 1);
    put(&f, "configmaps", 1, 2);
    api_do(&f, 200, API_DELETE, "configmaps", "default", "o14", NULL);
    json_auto_t *found = api_list_items(response->list);
    assert_true(json_equal(json_at(found, "items"), expected));
    api_response_free(response);
    api_fixture_close(&f);
}

static bool at_rest(struct cluster *cluster, void *arg)
{
    (void)arg;
    if (!cluster_agrees(cluster, NULL))
        return false;
    for (size_t i = 0; i < cluster->count; i++) {
        struct ledger_state state;
        ledger_state(cluster->nodes[i].ledger, &state);
        if (state.orphans || state.pending || state.final_height != state.head_height ||
            ledger_branch(cluster->nodes[i].ledger) % 2)
            return false;
    }
    return cluster_agrees(cluster, NULL);
}

/* Each side has an index of its own branch, which lacks what the other one wrote before. */
static void test_over_a_switch(void **state)
{
    (void)state;
    struct cluster *cluster = cluster_new_bare(2);
    struct api_fixture api[2] = {0};
    for (size_t i = 0; i < 2; i++) {
        api[i].ledger = cluster->nodes[i].ledger;
        snprintf(api[i].dir, sizeof(api[i].dir), "%s", cluster->nodes[i].dir.path);
        api_fixture_serve(&api[i]);
    }
    assert_true(cluster_wait(at_rest, cluster, NULL));
    fill(&api[0], "configmaps");
    assert_true(cluster_wait(at_rest, cluster, NULL));
    cluster_link(cluster, 0, 1, false);
    for (unsigned i = 0; i < 4; i++) {
        put(&api[i % 2], "configmaps", 1 + i, VALUES);
        expect_selected(&api[i % 2], "configmaps", "default", VALUES, 0);
    }
    cluster_link(cluster, 0, 1, true);
    assert_true(cluster_wait(at_rest, cluster, NULL));
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *merged = those_with(&api[i], "configmaps", "default", "v12");
        assert_int_equal(json_array_size(merged), 4);
        expect_selected(&api[i], "configmaps", "default", VALUES, 0);
    }
    for (size_t i = 0; i < 2; i++)
        api_fixture_end(&api[i]);
    cluster_free(cluster);
}

/* What a webhook has converted is not in the store, so it cannot be read from there again. */
static void test_a_refilled_list_cannot_go_back(void **state)
{
    (void)state;
    struct api_fixture f;
    buf_auto struct buf text = BUF_INIT;
    api_fixture_open(&f);
    put(&f, "configmaps", 1, 1);
    struct api_response *response = api_ask(&f, API_LIST, "configmaps", "default", "", NULL);
    struct buf *items = mem_zalloc(sizeof(*items));
    assert_true(api_list_next(response->list, items));
    while (api_list_next(response->list, &text))
        ;
    list_refill(response->list, items, 1);
    assert_false(api_list_mark(response->list));
    api_response_free(response);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_second_search_looks_at_few),     cmocka_unit_test(test_among_changes),
    cmocka_unit_test(test_the_keys_hold_in_later_snapshots), cmocka_unit_test(test_over_a_switch),
    cmocka_unit_test(test_a_refilled_list_cannot_go_back),
};

UNIT_MAIN(tests)
