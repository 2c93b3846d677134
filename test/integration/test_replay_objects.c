/* What holds for an object after any request also holds after a merge: generations, finalizers and rules. */
#include "crates.h"
#include "replay_sides.h"

#include "client/kube.h"

static json_t *ask(struct api_fixture *side, enum client_verb verb, const char *text)
{
    struct client *client =
        api_local_client(side->server, side->user.name, side->user.groups, side->user.group_count);
    json_auto_t *body = text ? jq("%s", text) : NULL;
    const struct client_request request = {.verb = verb,
                                           .resource = {"test.katena.io", "v1", "crates"},
                                           .namespace = "default",
                                           .name = verb == CLIENT_CREATE ? NULL : "box",
                                           .field_manager = side == &s.winner ? "winner" : "loser",
                                           .body = body,
                                           .patch = CLIENT_PATCH_MERGE};
    json_t *answer = NULL;
    struct err err;
    if (client_do(client, &request, &answer, &err))
        fail_msg("%s", err.message);
    api_local_client_free(client);
    return answer;
}

static void edit(struct api_fixture *side, const char *text)
{
    json_decref(ask(side, CLIENT_PATCH, text));
}

static void define_crates(struct api_fixture *side)
{
    json_auto_t *definition = crates_definition(
        "'spec':{'type':'object','properties':{'size':{'type':'integer'},'used':{'type':'integer'},"
        "'lid':{'type':'boolean'}},'x-kubernetes-validations':[{'rule':'self.used < self.size'},"
        "{'rule':'has(self.lid) == has(oldSelf.lid)'}]}",
        "");
    mem_auto char *text = json_dumps(definition, 0);
    api_do(side, 201, API_CREATE, CRD_RESOURCE, "", "", text);
}

static void create_crate(struct api_fixture *side)
{
    json_decref(ask(side, CLIENT_CREATE, "{'metadata':{'name':'box'},'spec':{'size':5,'used':0}}"));
}

static void make_crate(struct api_fixture *side)
{
    define_crates(side);
    create_crate(side);
    create(side, "rolebindings",
           "{'metadata':{'name':'bob'},'roleRef':{'kind':'ClusterRole','name':'cluster-admin'},"
           "'subjects':[{'kind':'User','name':'bob'}]}");
}

static void heal_to(int generation, int size, int used)
{
    heal();
    json_auto_t *box = ask(&s.winner, CLIENT_GET, NULL);
    assert_int_equal(json_int_or(0, box, "spec", "size"), size);
    assert_int_equal(json_int_or(0, box, "spec", "used"), used);
    assert_int_equal(json_int_or(0, box, "metadata", "generation"), generation);
}

static void assert_lost(const char *reason)
{
    json_auto_t *list = await_conflicts(1);
    assert_string_equal(json_str_or_empty(json_array_get(list, 0), "outcome"), "Lost");
    assert_non_null(strstr(json_str_or_empty(json_array_get(list, 0), "reason"), reason));
}

/* ---- generations ---- */

static void test_a_generation_has_one_spec(void **state)
{
    (void)state;
    cut(make_crate);
    edit(&s.winner, "{'spec':{'size':6}}");
    edit(&s.loser, "{'spec':{'size':7}}");
    heal_to(3, 6, 0);
    end();
}

static void test_the_same_edit_keeps_its_generation(void **state)
{
    (void)state;
    cut(make_crate);
    edit(&s.winner, "{'spec':{'size':6}}");
    edit(&s.loser, "{'spec':{'size':6}}");
    heal_to(2, 6, 0);
    end();
}

static void test_a_merged_edit_counts_the_lost_ones(void **state)
{
    (void)state;
    cut(make_crate);
    edit(&s.winner, "{'spec':{'size':6}}");
    edit(&s.loser, "{'spec':{'size':7}}");
    edit(&s.loser, "{'spec':{'size':8}}");
    edit(&s.loser, "{'spec':{'used':1}}");
    heal_to(5, 6, 1);
    end();
}

static void test_forbidden_edits_lower_no_generation(void **state)
{
    (void)state;
    cut(make_crate);
    api_do(&s.winner, 200, API_DELETE, "rolebindings", "default", "bob", NULL);
    s.loser.user = (struct api_user){.name = "bob", .uid = ""};
    edit(&s.loser, "{'spec':{'size':7}}");
    edit(&s.loser, "{'spec':{'size':8}}");
    heal_to(4, 5, 0);
    end();
}

/* ---- rules ---- */

static void test_two_valid_edits_that_break_a_rule(void **state)
{
    (void)state;
    cut(make_crate);
    edit(&s.winner, "{'spec':{'size':1}}");
    edit(&s.loser, "{'spec':{'used':2}}");
    heal_to(3, 1, 0);
    assert_lost("self.used < self.size");
    end();
}

static void test_two_creations_that_break_a_transition_rule(void **state)
{
    (void)state;
    cut(define_crates);
    create_crate(&s.winner);
    json_decref(
        ask(&s.loser, CLIENT_CREATE, "{'metadata':{'name':'box'},'spec':{'size':5,'used':0,'lid':true}}"));
    heal_to(1, 5, 0);
    assert_lost("has(oldSelf.lid)");
    end();
}

/* ---- finalizers ---- */

static void test_a_new_finalizer_keeps_the_name(void **state)
{
    (void)state;
    cut(make_crate);
    json_auto_t *old = ask(&s.winner, CLIENT_PATCH, "{'metadata':{'finalizers':['example.com/backup']}}");
    json_decref(ask(&s.loser, CLIENT_DELETE, NULL));
    json_decref(ask(&s.loser, CLIENT_CREATE,
                    "{'metadata':{'name':'box','labels':{'a':'b'}},'spec':{'size':5,'used':0}}"));
    heal();
    json_auto_t *box = ask(&s.winner, CLIENT_GET, NULL), *list = conflicts();
    mem_auto char *text = json_dumps(list, 0);
    assert_string_equal(kube_uid(box), kube_uid(old));
    assert_true(kube_deleting(box) && kube_has_finalizer(box, "example.com/backup"));
    assert_null(kube_label(box, "a"));
    assert_non_null(strstr(text, "waits for a finalizer"));
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_generation_has_one_spec),
    cmocka_unit_test(test_the_same_edit_keeps_its_generation),
    cmocka_unit_test(test_a_merged_edit_counts_the_lost_ones),
    cmocka_unit_test(test_forbidden_edits_lower_no_generation),
    cmocka_unit_test(test_two_valid_edits_that_break_a_rule),
    cmocka_unit_test(test_two_creations_that_break_a_transition_rule),
    cmocka_unit_test(test_a_new_finalizer_keeps_the_name),
};

UNIT_MAIN(tests)
