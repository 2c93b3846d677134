/*
 * What an administrator does to the server of api_fixture.h, in one line each. Bodies are written as for
 * json_text.h. A name is NAME, which is in "default" if its kind has namespaces, or NAMESPACE/NAME.
 */
#ifndef KATENA_TEST_API_ADMIN_H
#define KATENA_TEST_API_ADMIN_H

#include "api_fixture.h"
#include "json_text.h"
#include "scratch.h"

#include "base/clock.h"
#include "client/kube.h"
#include "request/local.h"
#include "validator/registry.h"

#include <signal.h>

#define AWAIT_US INT64_C(60000000)

/* Waits for something that another thread brings about. */
#define await(condition)                                                                \
    do {                                                                                \
        for (int64_t until_us = clock_mono_us() + AWAIT_US; !(condition); usleep(1000)) \
            if (clock_mono_us() > until_us)                                             \
                fail_msg("this did not happen: %s", #condition);                        \
    } while (0)

/* Registers a member that has only ever run this release. */
static inline void admin_register_as(struct ledger *ledger, struct registry_validator self)
{
    self.program.level = self.program.lowest_level = PROGRAM_LEVEL;
    for (size_t i = 0; i < registry_count(); i++)
        if (!registry_at(i)->virtual_ && !registry_at(i)->stored)
            assert_true(program_add_kind(&self.program, registry_at(i)->group, registry_at(i)->plural));
    memcpy(self.key, ledger_node_public(ledger), TX_KEY_SIZE);
    assert_int_equal(ledger_ensure_registered(ledger, &self, &(struct err){0}), 0);
}

/* Makes the server "node" the only member of its cluster. */
static inline void admin_register(struct ledger *ledger)
{
    admin_register_as(ledger, (struct registry_validator){
                                  .name = "node", .addresses = {"192.0.2.50:6444"}, .address_count = 1});
}

/* Opens such a server, with its directory in memory. api_fixture_close ends it. */
static inline void admin_open(struct api_fixture *f)
{
    struct scratch scratch;
    *f = (struct api_fixture){0};
    scratch_make_in_memory(&scratch);
    snprintf(f->dir, sizeof(f->dir), "%s", scratch.path);
    api_fixture_start(f);
    admin_register(f->ledger);
}

/* Takes the body. The result is the caller's, and NULL if a read finds nothing. Other errors fail the test.
 */
static inline json_t *admin_ask(struct api_fixture *f, enum api_verb verb, const char *resource,
                                const char *key, json_t *body)
{
    mem_auto char *plural = mem_strndup(resource, strcspn(resource, "/"));
    const char *slash = strchr(key, '/');
    mem_auto char *namespace = slash ? mem_strndup(key, (size_t)(slash - key))
                                     : mem_strdup(api_kind(plural)->namespaced ? "default" : "");
    buf_auto struct buf text = BUF_INIT;
    if (body)
        json_dump_buf(&text, body);
    json_decref(body);
    f->extra.content_type = verb == API_PATCH ? "application/merge-patch+json" : NULL;
    struct api_response *r = api_ask(f, verb, resource, namespace, slash ? slash + 1 : key, text.data);
    if (r->status >= 300 && (verb != API_GET || r->status != 404))
        fail_msg("%s %s: %s", resource, key, buf_str(&r->body));
    json_t *value = r->status >= 300 ? NULL
                    : r->list        ? api_list_items(r->list)
                                     : json_parse_stored(buf_str(&r->body), r->body.len, NULL);
    api_response_free(r);
    return value;
}

/* Takes the object. */
static inline void admin_add(struct api_fixture *f, const char *resource, json_t *object)
{
    mem_auto char *key = mem_printf("%s%s", kube_namespace(object), *kube_namespace(object) ? "/" : "");
    json_decref(admin_ask(f, API_CREATE, resource, key, object));
}

#define admin_create(f, resource, ...) admin_add(f, resource, jq(__VA_ARGS__))
#define admin_get(f, resource, key) admin_ask(f, API_GET, resource, key, NULL)
#define admin_patch(f, resource, key, ...) \
    json_decref(admin_ask(f, API_PATCH, resource, key, jq(__VA_ARGS__)))
#define admin_delete(f, resource, key) \
    json_decref(admin_ask(f, API_DELETE, resource, key, jq("{'gracePeriodSeconds':0}")))

/* Removes all objects at once, whatever their finalizers. scope: "NAMESPACE/", or "" as for a name. */
static inline void admin_delete_all(struct api_fixture *f, const char *resource, const char *scope)
{
    json_auto_t *list = admin_ask(f, API_LIST, resource, scope, NULL);
    const json_t *object;
    size_t i;
    json_array_foreach(json_at(list, "items"), i, object)
    {
        char key[KUBE_KEY_MAX];
        kube_key(key, object);
        if (json_at(object, "metadata", "finalizers"))
            admin_patch(f, resource, key, "{'metadata':{'finalizers':null}}");
        json_auto_t *left = admin_get(f, resource, key);
        if (left)
            admin_delete(f, resource, key);
    }
}

/* Takes the object. The text stays valid for the next few calls; it is "" for anything but a string. */
static inline const char *admin_text(json_t *object, const char *const *path)
{
    static char texts[8][512];
    static unsigned turn;
    const json_t *value = object;
    for (; *path; path++)
        value = json_object_get(value, *path);
    char *text = texts[turn++ % 8];
    snprintf(text, sizeof(texts[0]), "%s", json_or_empty_(value));
    json_decref(object);
    return text;
}

/* A string of a stored object, by the names of the members that lead to it. */
#define admin_read(f, resource, key, ...) \
    admin_text(admin_get(f, resource, key), (const char *const[]){__VA_ARGS__, NULL})
#define admin_uid(f, resource, key) admin_read(f, resource, key, "metadata", "uid")
#define admin_has(f, resource, key) (*admin_uid(f, resource, key) != '\0')

/* Takes the expected value. */
static inline void assert_json_takes(const json_t *value, json_t *expected)
{
    if (!json_equal(value, expected))
        fail_msg("%s is not %s", json_dumps(value, JSON_ENCODE_ANY), json_dumps(expected, JSON_ENCODE_ANY));
    json_decref(expected);
}
#define assert_json(value, ...) assert_json_takes(value, jq(__VA_ARGS__))

static inline void assert_contains(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" lacks \"%s\"", text, part);
}

/* As UNIT_MAIN, for cases that share a server: to start one takes longer than most of them. */
#define SHARED_MAIN(tests, open, close)                    \
    int main(int argc, char **argv)                        \
    {                                                      \
        signal(SIGPIPE, SIG_IGN);                          \
        if (argc > 1)                                      \
            cmocka_set_test_filter(argv[1]);               \
        return cmocka_run_group_tests(tests, open, close); \
    }

#endif
