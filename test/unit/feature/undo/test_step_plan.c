/* What an undo does to one object, from the versions that it had. */
#include "unit.h"

#include "codec/json.h"
#include "json_text.h"
#include "object/registry.h"
#include "undo/step_plan.h"

#define META(uid, more) "'apiVersion':'v1','metadata':{'name':'x','uid':'" uid "'" more "}"
#define MAP(uid, data) "{'kind':'ConfigMap'," META(uid, "") ",'data':{" data "}}"
#define EDIT(before, after) "{'before':" MAP("u", before) ",'after':" MAP("u", after) "}"
#define CLAIM(uid, volume) \
    "{'kind':'PersistentVolumeClaim'," META(uid, "") ",'spec':{'volumeName':'" volume "'}}"
#define OWNED(kind, name) \
    "{" META("u", ",'ownerReferences':[{'kind':'" kind "','name':'" name "','controller':true}]") "}"

struct row {
    const char *name;
    const char *resource; /* NULL: configmaps */
    const char *created, *edits, *deleted, *live;
    const char *data, *conflicts; /* of the result */
    enum step_action action;
    bool changed_later, revived, terminating;
};

static json_t *value_of(const char *text)
{
    return text ? jq("%s", text) : NULL;
}

static void check(struct row row)
{
    const char *resource = row.resource ?: "configmaps";
    json_auto_t *created = value_of(row.created), *edits = jq("[%s]", row.edits ?: ""),
                *deleted = value_of(row.deleted), *live = value_of(row.live), *uids = jq("{'old':'new'}"),
                *data = value_of(row.data), *conflicts = jq("[%s]", row.conflicts ?: "");
    const struct step_facts facts = {.kind = registry_by_resource("", NULL, resource),
                                     .resource = resource,
                                     .created = created,
                                     .edits = edits,
                                     .deleted = deleted,
                                     .live = live,
                                     .terminating = row.terminating,
                                     .changed_later = row.changed_later,
                                     .revived = row.revived};
    struct step_decision decision;
    step_decide(&decision, &facts, uids);
    if (decision.action != row.action || !json_equal(decision.conflicts, conflicts) ||
        (data && !json_equal(json_at(decision.object, "data"), data)))
        fail_msg("%s: action %d, object %s, conflicts %s", row.name, decision.action,
                 json_dumps(decision.object, 0), json_dumps(decision.conflicts, 0));
    step_decision_free(&decision);
}
#define CHECK(...) check((struct row){.name = __VA_ARGS__})

static void test_swaps(void **state)
{
#define ANNOTATED(annotations, volume) \
    "{" META("u", ",'annotations':{" annotations "}") ",'spec':{'volumeName':'" volume "'}}"
#define RESTORED "'katena.io/restored-for':'data'"
#define REQUEST "{'before':" ANNOTATED("", "") ",'after':" ANNOTATED("'katena.io/rebind':'{}'", "") "}"
    (void)state;
    CHECK("a running swap is cancelled", .resource = "persistentvolumes", .edits = REQUEST,
          .live = ANNOTATED("'katena.io/rebind':'{}'", ""), .action = STEP_UPDATE);
    CHECK("a finished swap stays", .resource = "persistentvolumes", .edits = REQUEST,
          .live = ANNOTATED("", ""), .action = STEP_CONFLICT);
    CHECK("the claim with the application's data stays", .resource = "persistentvolumeclaims",
          .created = ANNOTATED(RESTORED, "old"),
          .live = ANNOTATED(RESTORED ",'katena.io/former-volume':'old'", "new"), .action = STEP_CONFLICT);
    CHECK("after a second swap it is deleted", .resource = "persistentvolumeclaims",
          .created = ANNOTATED(RESTORED, "old"),
          .live = ANNOTATED(RESTORED ",'katena.io/former-volume':'new'", "old"), .action = STEP_DELETE);
}

static void test_edits(void **state)
{
    (void)state;
    CHECK("a later field stays", .edits = EDIT("'a':'1'", "'a':'2','b':'2'"),
          .live = MAP("u", "'a':'2','b':'2','c':'3'"), .action = STEP_UPDATE, .data = "{'a':'1','c':'3'}");
    CHECK("one of two fields collides", .edits = EDIT("'a':'1','b':'1'", "'a':'2','b':'2'"),
          .live = MAP("u", "'a':'2','b':'3'"), .action = STEP_UPDATE, .data = "{'a':'1','b':'3'}",
          .conflicts = "'data.b'");
    CHECK("the only field collides", .edits = EDIT("'a':'1'", "'a':'2'"), .live = MAP("u", "'a':'3'"),
          .action = STEP_CONFLICT, .conflicts = "'data.a'");
    CHECK("another user's edit between two of the unit stays",
          .edits = EDIT("'a':'1'", "'a':'2'") "," EDIT("'a':'2','b':'9'", "'a':'3','b':'9'"),
          .live = MAP("u", "'a':'3','b':'9'"), .action = STEP_UPDATE, .data = "{'a':'1','b':'9'}");
    CHECK("repeating it changes nothing",
          .edits = EDIT("'a':'1'", "'a':'2'") "," EDIT("'a':'2','b':'9'", "'a':'3','b':'9'"),
          .live = MAP("u", "'a':'1','b':'9'"), .action = STEP_NONE);
    CHECK("the object has come back with a new UID", .edits = EDIT("'a':'1'", "'a':'2'"),
          .live = MAP("v", "'a':'2'"), .revived = true, .action = STEP_UPDATE, .data = "{'a':'1'}");
    CHECK("replaced later", .edits = EDIT("'a':'1'", ""), .live = MAP("v", ""), .action = STEP_CONFLICT);
    CHECK("deleted later", .edits = EDIT("'a':'1'", "'a':'2'"), .action = STEP_CONFLICT);
}

static void test_creations(void **state)
{
    (void)state;
    CHECK("only a controller has changed it", .created = MAP("u", ""), .live = MAP("u", "'a':'1'"),
          .action = STEP_DELETE);
    CHECK("a user has changed it", .created = MAP("u", ""), .live = MAP("u", "'a':'1'"),
          .changed_later = true, .action = STEP_CONFLICT);
    CHECK("and changed it back", .created = MAP("u", ""), .live = MAP("u", ""), .changed_later = true,
          .action = STEP_DELETE);
    CHECK("another object has its name", .created = MAP("u", ""), .live = MAP("v", ""), .action = STEP_NONE);
    CHECK("it is gone", .created = MAP("u", ""), .action = STEP_NONE);
}

static void test_deletions(void **state)
{
    (void)state;
    CHECK("edited, then deleted", .edits = EDIT("'a':'1'", "'a':'2'"),
          .deleted = MAP("u", "'a':'2','ref':'old'"), .action = STEP_CREATE, .data = "{'a':'1','ref':'new'}");
    CHECK("it went after the history was read", .deleted = MAP("u", ""), .terminating = true,
          .action = STEP_WAIT);
    CHECK("a user has replaced it", .deleted = MAP("u", "'a':'1'"), .live = MAP("v", "'a':'2'"),
          .changed_later = true, .action = STEP_CONFLICT);
    CHECK("a controller has replaced it", .deleted = MAP("u", "'a':'1'"), .live = MAP("v", "'b':'2'"),
          .action = STEP_UPDATE, .data = "{'a':'1'}");
    CHECK("it is back already", .deleted = MAP("u", "'a':'1'"), .live = MAP("v", "'a':'2'"), .revived = true,
          .action = STEP_NONE);
    CHECK("a claim with other data", .resource = "persistentvolumeclaims", .deleted = CLAIM("u", "one"),
          .live = CLAIM("v", "two"), .action = STEP_CONFLICT);
    CHECK("a replica", .resource = "pods", .deleted = OWNED("ReplicaSet", "web"), .action = STEP_DERIVED);
    CHECK("an operator's Secret", .resource = "secrets", .deleted = OWNED("Cluster", "db"),
          .action = STEP_CREATE);
    CHECK("a pod's lock", .deleted = OWNED("Pod", "leader"), .action = STEP_DERIVED);
    CHECK("a join token", .resource = "secrets", .deleted = "{'type':'bootstrap.kubernetes.io/token'}",
          .action = STEP_LOST);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_edits),
    cmocka_unit_test(test_swaps),
    cmocka_unit_test(test_creations),
    cmocka_unit_test(test_deletions),
};

UNIT_MAIN(tests)
