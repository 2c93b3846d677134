/* Lists and watches: selectors, pages, and that no event is missed or repeated at any seam. */
#include "api_fixture.h"

#include "blockstore/blockstore.h"
#include "request/local.h"
#include "watch/dispatcher_internal.h"

#define PATIENCE_MS 20000

static void make(struct api_fixture *f, const char *name, const char *label)
{
    char body[256];
    snprintf(body, sizeof(body), "{\"metadata\":{\"name\":\"%s\",\"labels\":{\"l\":\"%s\"}}}", name, label);
    api_do(f, 201, API_CREATE, "configmaps", "default", "", body);
}

static void relabel(struct api_fixture *f, const char *name, const char *label)
{
    char body[256];
    snprintf(body, sizeof(body), "{\"metadata\":{\"labels\":{\"l\":\"%s\"}}}", label);
    f->extra.content_type = "application/merge-patch+json";
    api_do(f, 200, API_PATCH, "configmaps", "default", name, body);
}

/* The next event as "TYPE name"; "" when there is none. */
static const char *next(struct api_watch *w, char out[300])
{
    struct api_watch_event event;
    if (!api_watch_next(w, &event))
        return "";
    json_t *object = json_loadb(event.json, event.json_len, 0, NULL);
    assert_non_null(object);
    snprintf(out, 300, "%s %s", event.type,
             json_str(object, "metadata", "name") ? json_str(object, "metadata", "name")
                                                  : json_str_or_empty(object, "message"));
    json_decref(object);
    return out;
}

#define EXPECT(w, text)                               \
    do {                                              \
        char out_[300];                               \
        assert_string_equal(next((w), out_), (text)); \
    } while (0)

static int count_events(struct api_watch *w)
{
    char text[300];
    int count = 0;
    while (*next(w, text))
        count++;
    return count;
}

/* What is left out for a watch of ties is not missing for one that begins later at an earlier position. */
static void test_new_objects_are_thinned_only_for_ties(void **state)
{
    (void)state;
    enum { MANY = 40, ROUNDS = 100 };
    static const struct client_resource configmaps = {"", "v1", "configmaps"};
    static struct client_call calls[MANY];
    struct api_fixture f;
    api_fixture_open(&f);
    struct client *client = api_local_client(f.server, "system:test", api_masters, 1);
    json_auto_t *list = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    const char *since = json_str(list, "metadata", "resourceVersion");
    struct api_watch *ties = api_watch_configs(&f, since);
    api_watch_only_tied(ties);
    json_auto_t *loose = json_pack("{s{ss}}", "metadata", "generateName", "c");
    int made = 0, told = 0;
    for (int round = 0; told == made && round < ROUNDS;
         round++, made += MANY) { /* until some share a block */
        for (int i = 0; i < MANY; i++)
            calls[i] = (struct client_call){
                .request = {
                    .verb = CLIENT_CREATE, .resource = configmaps, .namespace = "default", .body = loose}};
        client_do_all(client, calls, MANY);
        for (int i = 0; i < MANY; i++)
            json_decref(calls[i].out);
        told += count_events(ties);
    }
    assert_in_range(told, 1, made - 1);
    struct api_watch *all = api_watch_configs(&f, since);
    assert_int_equal(count_events(all), made);
    api_watch_close(all);
    api_watch_close(ties);
    api_local_client_free(client);
    api_fixture_close(&f);
}

/* A page of two in the namespace: how many remain behind it. */
static int64_t remaining_after_two(struct api_fixture *f, const char *namespace, const char *token,
                                   char **next_token)
{
    f->extra.limit = 2;
    f->extra.continue_token = token;
    json_auto_t *list = api_ok(f, 200, API_LIST, "configmaps", namespace, "", NULL);
    if (next_token)
        *next_token = mem_strdup(json_str_or_empty(list, "metadata", "continue"));
    return json_int_or(-1, list, "metadata", "remainingItemCount");
}

/* Counted once; then what has changed is added, and a page knows it from the one before. */
static void test_pages_tell_what_remains(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    for (int i = 0; i < 9; i++) {
        char name[8];
        snprintf(name, sizeof(name), "c%d", i);
        make(&f, name, "x");
    }
    api_do(&f, 201, API_CREATE, "configmaps", "kube-public", "", "{\"metadata\":{\"name\":\"other\"}}");
    assert_int_equal(remaining_after_two(&f, "default", NULL, NULL), 7);
    int64_t all = remaining_after_two(&f, "", NULL, NULL);
    assert_in_range(all, 8, 100);
    api_do(&f, 200, API_DELETE, "configmaps", "default", "c5", NULL);
    api_do(&f, 200, API_DELETE, "configmaps", "default", "c6", NULL);
    make(&f, "c9", "x");
    make(&f, "c5", "again");
    make(&f, "d", "x");
    relabel(&f, "c7", "changed");
    api_do(&f, 201, API_CREATE, "configmaps", "kube-public", "", "{\"metadata\":{\"name\":\"more\"}}");
    assert_int_equal(remaining_after_two(&f, "", NULL, NULL), all + 2);
    char *token = NULL;
    assert_int_equal(remaining_after_two(&f, "default", NULL, &token), 8);
    make(&f, "late", "x"); /* not in this list */
    for (int left = 6; left >= 0; left -= 2) {
        mem_auto char *this = token;
        assert_int_equal(remaining_after_two(&f, "default", this, &token), left ? left : -1);
    }
    free(token);
    api_fixture_close(&f);
}

/* The real store, but the objects that this thread walks over are counted. */
static _Thread_local struct state_store_ops counting;
static _Thread_local unsigned walked;

const struct state_store_ops *__real_ledger_store_ops(const struct ledger *ledger);
const struct state_store_ops *__wrap_ledger_store_ops(const struct ledger *ledger);

const struct state_store_ops *__wrap_ledger_store_ops(const struct ledger *ledger)
{
    return counting.iter_next ? &counting : __real_ledger_store_ops(ledger);
}

static bool count_next(struct state_iter *iter, struct state_object *out)
{
    walked++;
    return blockstore_ops()->iter_next(iter, out);
}

static void test_a_page_does_not_read_what_follows(void **state)
{
    (void)state;
    enum { COUNT = 30, PAGE_MAX = 4 }; /* its two, and a look ahead */
    struct api_fixture f;
    api_fixture_open(&f);
    for (int i = 0; i < COUNT; i++)
        api_do(&f, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"generateName\":\"c\"}}");
    counting = *blockstore_ops();
    counting.iter_next = count_next;
    assert_int_equal(remaining_after_two(&f, "default", NULL, NULL), COUNT - 2);
    assert_in_range(walked, COUNT, COUNT + PAGE_MAX);
    make(&f, "later", "x");
    mem_auto char *token = NULL;
    for (int left = COUNT - 1; left > 0; left -= 2) {
        mem_auto char *before = token;
        walked = 0;
        assert_int_equal(remaining_after_two(&f, "default", before, &token), left);
        assert_in_range(walked, 2, PAGE_MAX);
    }
    api_fixture_close(&f);
    counting.iter_next = NULL;
}

static void test_list_selectors_and_pages(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    for (int i = 0; i < 10; i++) {
        char name[8];
        snprintf(name, sizeof(name), "c%d", i);
        make(&f, name, i < 5 ? "low" : "high");
    }
    f.extra.label_selector = "l=low";
    json_t *list = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    assert_int_equal(json_array_size(json_object_get(list, "items")), 5);
    json_decref(list);
    f.extra.field_selector = "metadata.name=c7";
    list = api_ok(&f, 200, API_LIST, "configmaps", "", "", NULL);
    assert_int_equal(json_array_size(json_object_get(list, "items")), 1);
    json_decref(list);

    f.extra.limit = 4;
    list = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    assert_int_equal(json_array_size(json_object_get(list, "items")), 4);
    assert_int_equal(json_int_or(-1, list, "metadata", "remainingItemCount"), 6);
    /* What happens between the pages is not in them: they show one state. */
    api_do(&f, 200, API_DELETE, "configmaps", "default", "c5", NULL);
    make(&f, "c55", "new");
    relabel(&f, "c6", "changed");
    f.extra.limit = 10;
    f.extra.continue_token = json_str(list, "metadata", "continue");
    json_t *rest = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    assert_int_equal(json_array_size(json_object_get(rest, "items")), 6);
    assert_string_equal(json_str(rest, "metadata", "resourceVersion"),
                        json_str(list, "metadata", "resourceVersion"));
    for (int i = 0; i < 6; i++) {
        char name[8];
        snprintf(name, sizeof(name), "c%d", i + 4);
        const json_t *item = json_array_get(json_object_get(rest, "items"), (size_t)i);
        assert_string_equal(json_str(item, "metadata", "name"), name);
        assert_string_not_equal(json_str(item, "metadata", "labels", "l"), "changed");
    }
    json_decref(rest);
    f.extra.resource_version = json_str(list, "metadata", "resourceVersion");
    f.extra.resource_version_match = "Exact";
    rest = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    assert_int_equal(json_array_size(json_object_get(rest, "items")), 10);
    json_decref(rest);
    json_decref(list);

    f.extra.continue_token = "nonsense";
    api_do(&f, 400, API_LIST, "configmaps", "default", "", NULL);
    f.extra.resource_version = "9999999999999999999";
    api_do(&f, 504, API_LIST, "configmaps", "default", "", NULL);
    f.extra.resource_version_match = "Exact";
    api_do(&f, 422, API_LIST, "configmaps", "default", "", NULL);
    f.extra.field_selector = "spec.foo=1";
    api_do(&f, 400, API_LIST, "configmaps", "default", "", NULL);
    api_fixture_close(&f);
}

static void test_initial_then_live(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make(&f, "a", "1");
    make(&f, "b", "1");
    struct api_watch *w = api_watch_configs(&f, NULL);
    EXPECT(w, "ADDED a");
    make(&f, "c", "1"); /* while the initial state is being read */
    EXPECT(w, "ADDED b");
    EXPECT(w, "ADDED c");
    EXPECT(w, "");
    relabel(&f, "a", "2");
    api_do(&f, 200, API_DELETE, "configmaps", "default", "b", NULL);
    EXPECT(w, "MODIFIED a");
    EXPECT(w, "DELETED b");
    EXPECT(w, "");
    api_watch_close(w);
    api_fixture_close(&f);
}

static void test_replay_from_history(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make(&f, "a", "1");
    json_t *list = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    make(&f, "b", "1");
    relabel(&f, "a", "2");
    api_do(&f, 200, API_DELETE, "configmaps", "default", "b", NULL);
    struct api_watch *w = api_watch_configs(&f, json_str(list, "metadata", "resourceVersion"));
    make(&f, "c", "1");
    EXPECT(w, "ADDED b");
    EXPECT(w, "MODIFIED a");
    EXPECT(w, "DELETED b");
    EXPECT(w, "ADDED c");
    EXPECT(w, "");
    api_watch_close(w);
    w = api_watch_configs(&f, "12345");
    char out[300];
    assert_memory_equal(next(w, out), "ERROR too old resource version: 12345 (", 39);
    EXPECT(w, "");
    api_watch_close(w);
    json_decref(list);
    api_fixture_close(&f);
}

static void test_selector_transitions(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make(&f, "a", "in");
    make(&f, "b", "out");
    f.extra.label_selector = "l=in";
    struct api_watch *w = api_watch_configs(&f, NULL);
    EXPECT(w, "ADDED a");
    EXPECT(w, "");
    relabel(&f, "b", "in");
    EXPECT(w, "ADDED b");
    relabel(&f, "a", "out");
    struct api_watch_event event;
    assert_true(api_watch_next(w, &event));
    assert_string_equal(event.type, "DELETED");
    json_t *left = json_loadb(event.json, event.json_len, 0, NULL);
    json_t *now = api_ok(&f, 200, API_GET, "configmaps", "default", "a", NULL);
    assert_string_equal(json_str(left, "metadata", "labels", "l"), "in");
    assert_string_equal(json_str(left, "metadata", "resourceVersion"),
                        json_str(now, "metadata", "resourceVersion"));
    json_decref(left);
    json_decref(now);
    api_do(&f, 200, API_DELETE, "configmaps", "default", "a", NULL);
    api_do(&f, 200, API_DELETE, "configmaps", "default", "b", NULL);
    EXPECT(w, "DELETED b");
    EXPECT(w, "");
    api_watch_close(w);
    api_fixture_close(&f);
}

static struct api_watch *watch_fields(struct api_fixture *f, const char *since, const char *fields)
{
    f->extra.field_selector = fields;
    return api_watch_configs(f, since);
}

/* Of a name alone only the keys are looked at; with a further requirement, the objects. */
static void test_a_watch_of_one_name(void **state)
{
    (void)state;
    static const char *const selectors[] = {"metadata.name=a", "metadata.name=a,metadata.namespace=default"};
    struct api_fixture f;
    api_fixture_open(&f);
    json_auto_t *list = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    const char *since = json_str(list, "metadata", "resourceVersion");
    struct api_watch *none = watch_fields(&f, since, "metadata.name=a,metadata.namespace!=default"), *all[4];
    for (size_t i = 0; i < 2; i++)
        all[i] = watch_fields(&f, since, selectors[i]);
    make(&f, "a", "x");
    make(&f, "ab", "x");
    relabel(&f, "ab", "y");
    relabel(&f, "a", "y");
    api_do(&f, 200, API_DELETE, "configmaps", "default", "a", NULL);
    EXPECT(none, "");
    api_watch_close(none);
    for (size_t i = 0; i < 4; i++) {
        if (i >= 2) /* nobody watches by now, so these read the chain */
            all[i] = watch_fields(&f, since, selectors[i % 2]);
        EXPECT(all[i], "ADDED a");
        EXPECT(all[i], "MODIFIED a");
        EXPECT(all[i], "DELETED a");
        EXPECT(all[i], "");
        api_watch_close(all[i]);
    }
    api_fixture_close(&f);
}

static void test_initial_events_end(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make(&f, "a", "1");
    f.extra.send_initial_events = f.extra.send_initial_events_set = f.extra.allow_bookmarks = true;
    f.extra.resource_version_match = "NotOlderThan";
    struct api_watch *w = api_watch_configs(&f, NULL);
    EXPECT(w, "ADDED a");
    struct api_watch_event event;
    assert_true(api_watch_next(w, &event));
    assert_string_equal(event.type, "BOOKMARK");
    assert_true(event.initial_end);
    json_t *bookmark = json_loadb(event.json, event.json_len, 0, NULL);
    assert_string_equal(json_str(bookmark, "metadata", "annotations", "k8s.io/initial-events-end"), "true");
    assert_string_equal(json_str(bookmark, "kind"), "ConfigMap");
    json_decref(bookmark);
    EXPECT(w, "");
    api_watch_close(w);
    f.extra.send_initial_events = f.extra.send_initial_events_set = true;
    api_do(&f, 422, API_WATCH, "configmaps", "default", "", NULL);
    api_fixture_close(&f);
}

/* A reader that is slower than a snapshot may be held sees the state of the beginning nevertheless. */
static void test_slow_list(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    for (int i = 0; i < 6; i++) {
        char name[8];
        snprintf(name, sizeof(name), "c%d", i);
        make(&f, name, "old");
    }
    struct api_response *response = api_ask(&f, API_LIST, "configmaps", "default", "", NULL);
    list_set_hold(response->list, -1);
    struct buf text = BUF_INIT;
    for (int i = 0; i < 6; i++) {
        char name[8], other[8], expected[32];
        snprintf(name, sizeof(name), "c%d", i);
        assert_true(api_list_next(response->list, &text));
        snprintf(expected, sizeof(expected), "\"name\":\"%s\"", name);
        assert_non_null(strstr(buf_str(&text), expected));
        assert_non_null(strstr(buf_str(&text), "\"l\":\"old\""));
        snprintf(other, sizeof(other), "c%dx", i);
        make(&f, other, "new");
        if (i == 1)
            api_do(&f, 200, API_DELETE, "configmaps", "default", "c3", NULL);
        if (i == 2)
            relabel(&f, "c5", "new");
    }
    assert_false(api_list_next(response->list, &text));
    buf_free(&text);
    api_response_free(response);
    api_fixture_close(&f);
}

/* A search that goes on in a new snapshot each time comes to its end, with what matched at the beginning. */
static void test_a_paused_search_goes_on(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    for (int i = 0; i < 9; i++) {
        char name[8];
        snprintf(name, sizeof(name), "c%d", i);
        make(&f, name, i % 4 ? "no" : "yes");
    }
    f.extra.label_selector = "l=yes";
    struct api_response *response = api_ask(&f, API_LIST, "configmaps", "default", "", NULL);
    list_set_hold(response->list, -1);
    buf_auto struct buf text = BUF_INIT;
    int found = 0, pauses = 0;
    do {
        api_list_allow(response->list, 1000); /* for one or two */
        while (api_list_next(response->list, &text))
            found++;
        if (pauses++ == 2)
            relabel(&f, "c8", "no");
    } while (api_list_paused(response->list));
    assert_int_equal(found, 3);
    assert_in_range(pauses, 4, 12);
    api_response_free(response);
    api_fixture_close(&f);
}

/* What is looked at last takes all that was allowed; there is nothing behind it to wait for. */
static void test_a_search_ends_behind_a_large_object(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    mem_auto char *filler = mem_zalloc(2001);
    memset(filler, 'x', 2000);
    for (int i = 0; i < 3; i++) {
        mem_auto char *body =
            mem_printf("{\"metadata\":{\"name\":\"c%d\"},\"data\":{\"x\":\"%s\"}}", i, filler);
        api_do(&f, 201, API_CREATE, "configmaps", "default", "", body);
    }
    buf_auto struct buf text = BUF_INIT;
    for (int limit = 0; limit < 2; limit++) {
        f.extra.label_selector = limit ? NULL : "l=yes";
        f.extra.limit = limit;
        struct api_response *response = api_ask(&f, API_LIST, "configmaps", "default", "", NULL);
        list_set_hold(response->list, -1);
        int pauses = 0;
        do {
            api_list_allow(response->list, 1000);
            while (api_list_next(response->list, &text))
                ;
            assert_true(++pauses < 10);
        } while (api_list_paused(response->list));
        assert_int_equal(api_list_remaining(response->list), limit ? 2 : -1);
        api_response_free(response);
    }
    api_fixture_close(&f);
}

/* The next event of a watch that is paused in between; counts the pauses. */
static const char *next_bounded(struct api_watch *w, char out[300], int *pauses)
{
    const char *event = next(w, out);
    for (; !*event && api_watch_paused(w); event = next(w, out))
        ++*pauses;
    return event;
}

/* What a watch passes over, it passes over in parts: objects of any size at first, later changes of other
 * kinds. */
static void test_a_bounded_watch_sees_all(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    mem_auto char *filler = mem_zalloc(300001), *version = NULL;
    memset(filler, 'x', 300000);
    for (int i = 0; i < 3; i++) {
        mem_auto char *body =
            mem_printf("{\"metadata\":{\"name\":\"large-%d\"},\"data\":{\"x\":\"%s\"}}", i, filler);
        api_do(&f, 201, API_CREATE, "configmaps", "default", "", body);
    }
    make(&f, "seen", "yes");
    char event[300];
    int pauses = 0;
    f.extra.label_selector = "l=yes";
    struct api_watch *w = api_watch_configs(&f, NULL);
    api_watch_bound(w);
    assert_string_equal(next_bounded(w, event, &pauses), "ADDED seen");
    assert_true(pauses >= 2);
    assert_string_equal(next_bounded(w, event, &pauses), "");
    api_watch_close(w);

    json_t *seen = api_ok(&f, 200, API_GET, "configmaps", "default", "seen", NULL);
    version = mem_strdup(json_str(seen, "metadata", "resourceVersion"));
    json_decref(seen);
    for (int i = 0; i < 2500; i++) {
        char body[64];
        snprintf(body, sizeof(body), "{\"metadata\":{\"name\":\"s-%d\"}}", i);
        api_do(&f, 201, API_CREATE, "secrets", "default", "", body);
    }
    make(&f, "late", "yes");
    w = api_watch_configs(&f, version);
    api_watch_bound(w);
    pauses = 0;
    assert_string_equal(next_bounded(w, event, &pauses), "ADDED late");
    assert_true(pauses >= 2);
    assert_string_equal(next_bounded(w, event, &pauses), "");
    api_watch_close(w);
    api_fixture_close(&f);
}

/* More than the window holds, before a watch reads any of it: the rest comes from the chain. */
static void test_behind_the_window(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    struct api_watch *w = api_watch_configs(&f, NULL);
    EXPECT(w, "");
    enum { count = 40, size = 200 * 1024 };
    char *body = mem_alloc(size + 200);
    for (int i = 0; i < count; i++) {
        int n = snprintf(body, 200, "{\"metadata\":{\"name\":\"big%02d\"},\"data\":{\"x\":\"", i);
        memset(body + n, 'a' + i % 26, size);
        memcpy(body + n + size, "\"}}", 4);
        api_do(&f, 201, API_CREATE, "configmaps", "default", "", body);
    }
    free(body);
    assert_true(f.server->hub->window_bytes <= DISPATCHER_WINDOW_BYTES);
    assert_true(dispatcher_before(w->position, w->channel->complete_since));
    for (int i = 0; i < count; i++) {
        char expected[32];
        snprintf(expected, sizeof(expected), "ADDED big%02d", i);
        EXPECT(w, expected);
    }
    EXPECT(w, "");
    api_watch_close(w);
    assert_int_equal(f.server->hub->window_bytes, 0);
    api_fixture_close(&f);
}

static void test_bookmark_when_due(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    f.extra.allow_bookmarks = true;
    struct api_watch *w = api_watch_configs(&f, NULL);
    EXPECT(w, "");
    f.server->hub->bookmarked_us -= DISPATCHER_BOOKMARK_US;
    json_t *made = api_ok(&f, 201, API_CREATE, "secrets", "default", "", "{\"metadata\":{\"name\":\"s\"}}");
    struct api_watch_event event;
    assert_true(api_watch_next(w, &event));
    assert_string_equal(event.type, "BOOKMARK");
    json_t *bookmark = json_loadb(event.json, event.json_len, 0, NULL);
    assert_string_equal(json_str(bookmark, "metadata", "resourceVersion"),
                        json_str(made, "metadata", "resourceVersion"));
    json_decref(bookmark);
    json_decref(made);
    EXPECT(w, "");
    /* Nothing new: no bookmark. */
    f.server->hub->bookmarked_us -= DISPATCHER_BOOKMARK_US;
    make(&f, "a", "1");
    EXPECT(w, "ADDED a");
    EXPECT(w, "");
    api_watch_close(w);
    api_fixture_close(&f);
}

/* A watch that wakes its reader, read on a thread of its own while others write. */
struct reader {
    struct api_watch *watch;
    pthread_mutex_t lock;
    pthread_cond_t ready;
    bool pending, stop;
    uint64_t last_rv;
    int seen[4][64];
    _Atomic int total;
};

static void on_ready(void *arg)
{
    struct reader *r = arg;
    pthread_mutex_lock(&r->lock);
    r->pending = true;
    pthread_cond_signal(&r->ready);
    pthread_mutex_unlock(&r->lock);
}

static void take(struct reader *r, const struct api_watch_event *event)
{
    json_t *object = json_loadb(event->json, event->json_len, 0, NULL);
    uint64_t rv = strtoull(json_str(object, "metadata", "resourceVersion"), NULL, 10);
    assert_string_equal(event->type, "ADDED");
    int writer = 0, number = 0;
    assert_int_equal(sscanf(json_str(object, "metadata", "name"), "w%d-%d", &writer, &number), 2);
    assert_true(rv > r->last_rv);
    r->last_rv = rv;
    r->seen[writer][number]++;
    r->total++;
    json_decref(object);
}

static void *read_events(void *arg)
{
    struct reader *r = arg;
    struct api_watch_event event;
    for (;;) {
        while (api_watch_next(r->watch, &event))
            take(r, &event);
        pthread_mutex_lock(&r->lock);
        while (!r->pending && !r->stop)
            pthread_cond_wait(&r->ready, &r->lock);
        r->pending = false;
        bool stop = r->stop;
        pthread_mutex_unlock(&r->lock);
        if (stop)
            return NULL;
    }
}

struct writer {
    struct api_fixture *f;
    int number;
};

static void *write_objects(void *arg)
{
    struct writer *w = arg;
    struct api_fixture own = {.server = w->f->server, .user = w->f->user};
    for (int i = 0; i < 64; i++) {
        char name[32];
        snprintf(name, sizeof(name), "w%d-%d", w->number, i);
        make(&own, name, "x");
    }
    return NULL;
}

static void test_no_event_is_lost(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *list = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    pthread_t writers[4], readers[3];
    struct writer w[4];
    struct reader r[3] = {0};
    for (int i = 0; i < 4; i++) {
        w[i] = (struct writer){&f, i};
        pthread_create(&writers[i], NULL, write_objects, &w[i]);
    }
    /* Readers come one by one in the middle of it, all from the same old position. */
    for (int i = 0; i < 3; i++) {
        usleep(3000);
        pthread_mutex_init(&r[i].lock, NULL);
        pthread_cond_init(&r[i].ready, NULL);
        r[i].watch = api_watch_configs(&f, json_str(list, "metadata", "resourceVersion"));
        api_watch_on_ready(r[i].watch, on_ready, &r[i]);
        pthread_create(&readers[i], NULL, read_events, &r[i]);
    }
    for (int i = 0; i < 4; i++)
        pthread_join(writers[i], NULL);
    for (int i = 0; i < 3; i++) {
        for (int k = 0; k < PATIENCE_MS && r[i].total < 4 * 64; k++)
            usleep(1000);
        pthread_mutex_lock(&r[i].lock);
        r[i].stop = true;
        pthread_cond_signal(&r[i].ready);
        pthread_mutex_unlock(&r[i].lock);
        pthread_join(readers[i], NULL);
        api_watch_close(r[i].watch);
        assert_int_equal(r[i].total, 4 * 64);
        for (int k = 0; k < 4 * 64; k++)
            assert_int_equal(r[i].seen[k / 64][k % 64], 1);
    }
    json_decref(list);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_new_objects_are_thinned_only_for_ties),
    cmocka_unit_test(test_pages_tell_what_remains),
    cmocka_unit_test(test_a_page_does_not_read_what_follows),
    cmocka_unit_test(test_a_bounded_watch_sees_all),
    cmocka_unit_test(test_a_paused_search_goes_on),
    cmocka_unit_test(test_a_search_ends_behind_a_large_object),
    cmocka_unit_test(test_list_selectors_and_pages),
    cmocka_unit_test(test_initial_then_live),
    cmocka_unit_test(test_replay_from_history),
    cmocka_unit_test(test_selector_transitions),
    cmocka_unit_test(test_a_watch_of_one_name),
    cmocka_unit_test(test_slow_list),
    cmocka_unit_test(test_behind_the_window),
    cmocka_unit_test(test_bookmark_when_due),
    cmocka_unit_test(test_initial_events_end),
    cmocka_unit_test(test_no_event_is_lost),
};

UNIT_MAIN(tests)
