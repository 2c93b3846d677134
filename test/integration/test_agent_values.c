/*
 * The values that the agent "barn" may write, for each kind: an honest one is accepted, and foreign,
 * oversized and mistyped ones are refused. All writes are dry runs. In the tables, a string or a member's
 * name that ends in *N stands for its beginning and N more letters.
 */
#include "agents_fixture.h"

#include "context/feature_level.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define TIME "'2027-01-01T00:00:00Z'"
#define HEX_56 "00112233445566778899aabbccddeeff00112233445566778899aabb"
#define COPY_ID "'0a0b0c0d" HEX_56 "-80'"
#define ANNOTATE(key, value) "{'metadata':{'annotations':{'" key "':" value "}}}"
#define SIZE(size) "{'spec':{'capacity':{'storage':'" size "'}}}"
#define PATH(path) "{'spec':{'local':{'path':'" path "'}}}"
#define TO_BARN(path)                                                                         \
    "{'spec':{'local':{'path':'" path "'},'nodeAffinity':{'required':{'nodeSelectorTerms':[{" \
    "'matchExpressions':[{'key':'kubernetes.io/hostname','operator':'In','values':['barn']}]}]}}}}"
#define MANAGED                                                                                        \
    "{'metadata':{'managedFields':[{'manager':'m','operation':'Apply','apiVersion':'v1','fieldsType':" \
    "'FieldsV1','fieldsV1':{'f:spec':{'f:*1100000':{}}}}]}}"

#pragma GCC diagnostic ignored "-Wmissing-field-initializers" /* rows leave out their last members */

struct row {
    const char *refusal; /* a part of its message; NULL: the write is accepted */
    const char *object;  /* a merge patch; may be NULL */
    const char *record;  /* one for the JSON in the table's annotation; may be NULL */
};

static struct client *barn;
static int wrong_rows;

static char *inflated_text(const char *text)
{
    const char *star = strrchr(text, '*');
    buf_auto struct buf out = BUF_INIT;
    buf_append(&out, text, star ? (size_t)(star - text) : strlen(text));
    for (long left = star ? strtol(star + 1, NULL, 10) : 0; left > 0; left--)
        buf_putc(&out, 'a');
    return mem_strdup(buf_str(&out));
}

/* A new value: the target with the patch. */
static json_t *merged(const json_t *target, json_t *patch)
{
    const char *name;
    json_t *value;
    size_t i;
    if (json_is_string(patch)) {
        mem_auto char *text = inflated_text(json_string_value(patch));
        return json_string(text);
    }
    if (!json_is_array(patch) && !json_is_object(patch))
        return json_incref(patch);
    json_t *result = json_is_array(patch)     ? json_array()
                     : json_is_object(target) ? json_deep_copy(target)
                                              : json_object();
    json_array_foreach(patch, i, value) json_array_append_new(result, merged(NULL, value));
    json_object_foreach(patch, name, value)
    {
        mem_auto char *key = inflated_text(name);
        if (json_is_null(value))
            json_object_del(result, key);
        else
            json_object_set_new(result, key, merged(json_object_get(target, key), value));
    }
    return result;
}

static json_t *changed(const json_t *object, const char *annotation, const struct row *row)
{
    json_auto_t *patch = jq("%s", row->object ?: "{}"), *inner = jq("%s", row->record ?: "{}");
    json_t *result = merged(object, patch);
    if (!row->record)
        return result;
    json_auto_t *before = json_loads(kube_annotation(object, annotation) ?: "{}", 0, NULL);
    json_auto_t *record = merged(before, inner);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    json_set_str(json_at(result, "metadata", "annotations"), annotation, buf_str(&text));
    return result;
}

/* resource may have a subresource. *out, if wanted, is the caller's. */
static int write_as_barn(enum client_verb verb, const char *resource, const json_t *object, json_t **out)
{
    mem_auto char *plural = mem_strndup(resource, strcspn(resource, "/"));
    const struct schema_kind *kind = api_kind(plural);
    const struct client_request request = {verb,
                                           {kind->group, kind->version, plural},
                                           strchr(resource, '/') ? strchr(resource, '/') + 1 : NULL,
                                           json_str(object, "metadata", "namespace"),
                                           verb == CLIENT_CREATE ? NULL : kube_name(object),
                                           verb == CLIENT_DELETE ? NULL : object,
                                           CLIENT_PATCH_MERGE,
                                           .dry_run = true};
    return client_do(barn, &request, out, &err);
}

/* Takes the object. All rows are tried, and the test fails at its end. */
static void try_rows(enum client_verb verb, const char *resource, json_t *object, const char *annotation,
                     const struct row *rows, size_t count)
{
    for (const struct row *row = rows; row < rows + count; row++) {
        json_auto_t *body = changed(object, annotation, row);
        int rc = write_as_barn(verb, resource, body, NULL);
        if (row->refusal ? rc && strstr(err.message, row->refusal) : !rc)
            continue;
        print_error("%s %s with %s %s: %.400s, instead of %s\n", resource, kube_name(object),
                    row->object ?: "", row->record ?: "", rc ? err.message : "accepted",
                    row->refusal ?: "accepted");
        wrong_rows++;
    }
    json_decref(object);
}

#define ROWS(...) (const struct row[]){__VA_ARGS__}, COUNT(((const struct row[]){__VA_ARGS__}))
#define creations(resource, object, annotation, ...) \
    try_rows(CLIENT_CREATE, resource, object, annotation, ROWS(__VA_ARGS__))
#define updates(resource, name, ...) \
    try_rows(CLIENT_UPDATE, resource, admin_get(&api, resource, name), NULL, ROWS(__VA_ARGS__))
#define volume_updates(name, annotation, ...)                                                            \
    try_rows(CLIENT_UPDATE, "persistentvolumes", admin_get(&api, "persistentvolumes", name), annotation, \
             ROWS(__VA_ARGS__))

/* ---- the cluster ---- */

/* Of 1Gi, and bound to a claim of its name that requests 2Gi. The record may be NULL. */
static void add_bound(const char *name, const char *provisioner, const char *node, const char *record)
{
    admin_create(&api, "persistentvolumeclaims",
                 "{'metadata':{'name':'%1$s'},'spec':{'volumeName':'%1$s','accessModes':['ReadWriteOnce'],"
                 "'resources':{'requests':{'storage':'2Gi'}}}}",
                 name);
    json_auto_t *plain = volume_on(name, provisioner, node, NULL);
    json_t *volume = changed(plain, strcmp(provisioner, STORAGE_MIRRORED) ? STORAGE_COPIES : STORAGE_MIRROR,
                             &(struct row){.record = record});
    mem_auto char *path = mem_printf("/data/%s_0", name);
    local_volume_place(volume, node, path);
    json_set_str(json_at(volume, "spec", "claimRef"), "uid", admin_uid(&api, "persistentvolumeclaims", name));
    json_object_set_new(json_at(volume, "metadata"), "finalizers",
                        jq("['" STORAGE_DATA_FINALIZER "','example.com/stay']"));
    admin_add(&api, "persistentvolumes", volume);
}

static int open_server(void **state)
{
    return agents_open_server(state) ?: feature_level_raise(api.server, STORAGE_COW_LEVEL, &err);
}

static int set_up(void **state)
{
    agents_set_up(state);
    mem_auto char *own = mem_printf(AGENT_UID_GROUP_PREFIX "%s", admin_uid(&api, "nodes", "barn"));
    const char *const groups[] = {AGENTS_GROUP, own, "system:authenticated"};
    barn = api_local_client(api.server, AGENT_USER_PREFIX "barn", groups, COUNT(groups));
    admin_create(&api, "nodes",
                 "{'metadata':{'name':'house','annotations':{'" NETWORK_LINK
                 "':'none wireguard=01020304" HEX_56
                 "'}},'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
    wrong_rows = 0;
    return 0;
}

static int tear_down(void **state)
{
    api_local_client_free(barn);
    return agents_tear_down(state);
}

/* ---- replicated volumes ---- */

#define COPY "{'id':" COPY_ID ",'number':2,'time':" TIME ",'of':'/data/v_0'}"
#define STATE "value to " STORAGE_COPIES
#define OTHERS "entries of other nodes"

static void test_it_writes_only_replicated_volumes_that_concern_it(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "house", "{'on':{'shed':" COPY "}}");
    add_bound("m", STORAGE_MIRRORED, "house", "{'id':'abcdefghijkl','epoch':1,'primary':'house'}");
    volume_updates("v", STORAGE_COPIES, {"of other nodes", NULL, "{'lacking':{'barn':5}}"},
                   {"of other nodes", NULL, "{'failed':{'barn':true}}"}, {"of other nodes"});
    label_node("barn", AGENT_ALLOW_REPLICAS);
    volume_updates("v", STORAGE_COPIES, {NULL, NULL, "{'lacking':{'barn':5}}"},
                   {OTHERS, NULL, "{'failed':{'barn':true}}"}, {OTHERS, NULL, "{'number':2}"});
    volume_updates("m", STORAGE_MIRROR, {"of other nodes", NULL, "{'replicas':{'barn':{}}}"});
    assert_int_equal(wrong_rows, 0);
}

static void test_the_entries_of_a_secondary(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "house", "{'on':{'barn':" COPY "}}");
    add_bound("empty", STORAGE_KEPT, "house", NULL);
    label_node("barn", AGENT_ALLOW_REPLICAS);
    volume_updates("v", STORAGE_COPIES, {NULL, NULL, "{'lacking':{'barn':0}}"},
                   {NULL, NULL, "{'on':{'barn':null},'number':2}"}, {STATE, NULL, "{'lacking':{'barn':'5'}}"},
                   {STATE, NULL, "{'lacking':{'barn':-1}}"}, {STATE, NULL, "{'lacking':{'barn':1.5}}"},
                   {STATE, NULL, "{'lacking':{'barn':{'a':1}}}"}, {STATE, NULL, "{'lacking':'*1000'}"},
                   {STATE, NULL, "{'former':['*1000']}"}, {STATE, NULL, "{'failed':{'barn':'*1000'}}"},
                   {STATE, NULL, "{'number':'*1000'}"},
                   {"larger than", NULL, "{'lacking':{'barn':'*250000'}}"},
                   {OTHERS, NULL, "{'lacking':{'shed':5}}"}, {"managedFields", MANAGED},
                   {"modify spec", SIZE("2Gi")}, {"modify spec", TO_BARN("/data/v_1")});
    volume_updates("empty", STORAGE_COPIES, {"compact JSON", ANNOTATE(STORAGE_COPIES, "'*250000'")},
                   {"compact JSON", ANNOTATE(STORAGE_COPIES, "'{\\'on\\':{}    }'")},
                   {"compact JSON", NULL, "{'on':1,'last':'*1000'}"});
    assert_int_equal(wrong_rows, 0);
}

#define ON_HOUSE(members) "{'on':{'house':{" members "}}}"

static void test_the_state_of_a_primary(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "barn", "{'on':{'house':" COPY "},'failed':{'shed':true},'later':[1]}");
    volume_updates(
        "v", STORAGE_COPIES,
        {NULL, NULL, ON_HOUSE("'number':3,'bytes':9,'storedBytes':0,'run':'b2c4d5f6g7h8','serial':1")},
        {NULL, NULL, "{'last':" COPY_ID ",'had':[" COPY_ID "],'failed':null,'number':2}"},
        {NULL, NULL, "{'stale':{'node':'barn','time':" TIME ",'path':'/data/v_0'}}"},
        {NULL, NULL, "{'placement':[{'spec':{'nodeSelector':{'a':'b'},'tolerations':[]}}]}"},
        {NULL, NULL,
         "{'displaced':{'/my "
         "data/v_1':{'node':'house','changedBytes':0,'volumeChangedBytes':7,'common':" COPY_ID "}}}"},
        {NULL, PATH("/data/v_1"), "{'from':{'node':'barn','path':'/data/v_0','id':'','lost':false}}"},
        {STATE, NULL, ON_HOUSE("'id':'../../x'")}, {STATE, NULL, ON_HOUSE("'id':'*97'")},
        {STATE, NULL, ON_HOUSE("'number':4611686018427387903")}, {STATE, NULL, ON_HOUSE("'number':'3'")},
        {STATE, NULL, ON_HOUSE("'time':'\\u001b[2J'")}, {STATE, NULL, ON_HOUSE("'of':'v_0'")},
        {STATE, NULL, ON_HOUSE("'of':'/*5000'")}, {STATE, NULL, ON_HOUSE("'bytes':-1")},
        {STATE, NULL, ON_HOUSE("'storedBytes':[]")}, {STATE, NULL, ON_HOUSE("'run':'*33'")},
        {STATE, NULL, ON_HOUSE("'serial':9223372036854775807")}, {STATE, NULL, ON_HOUSE("'other':1")},
        {STATE, NULL, "{'on':{'a/b':{}}}"}, {STATE, NULL, "{'on':{'*254':{}}}"},
        {STATE, NULL, "{'on':{'shed':1}}"}, {STATE, NULL, "{'last':true}"},
        {STATE, NULL, "{'had':['a','a','a','a','a','a','a','a','a']}"}, {STATE, NULL, "{'had':[1]}"},
        {STATE, NULL, "{'stale':{'node':'barn','time':1}}"}, {STATE, NULL, "{'placement':{}}"},
        {STATE, NULL, "{'placement':[{'spec':'*17000'}]}"}, {STATE, NULL, "{'displaced':{'v_1':{}}}"},
        {STATE, NULL, "{'displaced':{'/v_1':{'changedBytes':'1'}}}"}, {STATE, NULL, "{'later':[2]}"},
        {STATE, NULL, "{'from':{'node':'barn','path':'/data/v_0','lost':1}}"},
        {"larger than", NULL,
         "{'placement':[{'a':'*16000'},{'a':'*16000'},{'a':'*16000'},{'a':'*16000'},{'a':'*16000'}]}"});
    volume_updates("v", STORAGE_COPIES,
                   {"path in \"from\"", NULL, "{'from':{'node':'house','path':'/data/v_0'}}"},
                   {"path in \"from\"", NULL, "{'from':{'node':'barn','path':'/data/v_9'}}"},
                   {"path in \"stale\"", NULL, "{'stale':{'node':'house'}}"},
                   {"path in \"former\"", NULL, "{'former':{'shed':'/data/v_0'}}"},
                   {"path in \"lacking\"", NULL, "{'lacking':{'house':5}}"},
                   {"path in \"failed\"", NULL, "{'failed':{'house':true}}"});
    assert_int_equal(wrong_rows, 0);
}

#define FROM_LOST "'from':{'node':'lost','path':'/data/v_0','id':" COPY_ID ",'lost':true}"

static void test_a_takeover(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "lost",
              "{'on':{'barn':" COPY "},'stale':{'node':'lost','time':" TIME ",'path':'/data/v_0'}}");
    label_node("barn", AGENT_ALLOW_REPLICAS);
    volume_updates(
        "v", STORAGE_COPIES, {NULL, NULL, "{'failed':{'barn':true}}"},
        {NULL, TO_BARN("/data/v_1"), "{" FROM_LOST ",'former':{'lost':'/data/v_0'},'stale':{'path':null}}"},
        {"path in \"former\"", TO_BARN("/data/v_1"), "{" FROM_LOST ",'former':{'lost':'/data/w_0'}}"},
        {"modify spec", TO_BARN("/data/w_1")}, {"the path", TO_BARN("data/v_1")});
    assert_int_equal(wrong_rows, 0);
}

/* ---- volumes of any class ---- */

static void test_the_path_capacity_and_metadata_of_its_volumes(void **state)
{
    (void)state;
    add_bound("local", STORAGE_LOCAL, "barn", NULL);
    add_bound("v", STORAGE_KEPT, "barn", NULL);
    for (int i = 0; i < 2; i++)
        volume_updates(
            i ? "v" : "local", NULL, {NULL, SIZE("2Gi")}, {"spec.capacity", SIZE("3Gi")},
            {"spec.capacity", SIZE("1Mi")}, {"capacity", "{'spec':{'capacity':{'cpu':'1'}}}"},
            {NULL, "{'metadata':{'finalizers':['example.com/stay','" STORAGE_VOLUME_FINALIZER "']}}"},
            {"remove the finalizer", "{'metadata':{'finalizers':['" STORAGE_VOLUME_FINALIZER "']}}"},
            {"remove the finalizer", "{'metadata':{'finalizers':['example.com/stay']}}"},
            {"repeat", "{'metadata':{'finalizers':['example.com/stay','example.com/stay','example.com/stay',"
                       "'" STORAGE_VOLUME_FINALIZER "']}}"},
            {"managedFields", MANAGED});
    volume_updates("v", NULL, {NULL, PATH("/my data/v_1")}, {"the path", PATH("/a\\nb/v_1")},
                   {"the path", PATH("/data/v_*5000")}, {"the path", PATH("data/v_1")},
                   {"'..'", PATH("/data/../v_1")}, {"modify spec", PATH("/data/v_0/etc")});
    admin_patch(&api, "persistentvolumes", "v", ANNOTATE(STORAGE_CONVERT, "'1'"));
#define CONVERTED(members) "{'metadata':{'annotations':{'" STORAGE_CONVERT "':null," members "}}}"
    volume_updates("v", NULL, {NULL, CONVERTED("'" STORAGE_CONVERT_ERROR "':'*2047'")},
                   {STORAGE_CONVERT_ERROR, CONVERTED("'" STORAGE_CONVERT_ERROR "':'*3000'")},
                   {STORAGE_CONVERT_ERROR, CONVERTED("'" STORAGE_CONVERT_ERROR "':'\\u001b[2J'")},
                   {LOCAL_COPY_ON_WRITE, CONVERTED("'" LOCAL_COPY_ON_WRITE "':'*3000'")});
    assert_int_equal(wrong_rows, 0);
}

static void test_it_deletes_a_volume_only_after_its_claim(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "barn", NULL);
    json_auto_t *volume = admin_get(&api, "persistentvolumes", "v");
    assert_int_equal(write_as_barn(CLIENT_DELETE, "persistentvolumes", volume, NULL), ERR_FORBIDDEN);
    admin_delete(&api, "persistentvolumeclaims", "v"); /* its finalizer keeps it */
    assert_int_equal(write_as_barn(CLIENT_DELETE, "persistentvolumes", volume, NULL), ERR_FORBIDDEN);
    admin_delete_all(&api, "persistentvolumeclaims", "");
    assert_int_equal(write_as_barn(CLIENT_DELETE, "persistentvolumes", volume, NULL), 0);
}

/* What the provisioner makes for a new claim of a new class. Both have the name. */
static json_t *provisioned(const char *name, const char *provisioner, const char *parameters)
{
    admin_create(&api, "storageclasses", "{'metadata':{'name':'%s'},'provisioner':'%s','parameters':{%s}}",
                 name, provisioner, parameters);
    admin_create(&api, "persistentvolumeclaims",
                 "{'metadata':{'name':'%1$s','annotations':{'" STORAGE_SELECTED_NODE
                 "':'barn','" STORAGE_PROVISIONER
                 "':'%2$s'}},'spec':{'storageClassName':'%1$s','accessModes':['ReadWriteOnce'],'resources':{"
                 "'requests':{'storage':'1Gi'}}}}",
                 name, provisioner);
    json_auto_t *claim = admin_get(&api, "persistentvolumeclaims", name);
    json_auto_t *class = admin_get(&api, "storageclasses", name);
    return local_volume_new(claim, class, "/data", "barn", &err);
}

static void test_a_new_volume(void **state)
{
    (void)state;
    static const char *const classes[][3] = {{"a", STORAGE_LOCAL, "'pathPattern':'{{ .PVC.Name }}'"},
                                             {"b", STORAGE_KEPT, "'every':'1h','copies':'1'"},
                                             {"c", STORAGE_MIRRORED, ""}};
    for (size_t i = 0; i < COUNT(classes); i++)
        creations("persistentvolumes", provisioned(classes[i][0], classes[i][1], classes[i][2]), NULL, {NULL},
                  {"than its claim", SIZE("1Ti")}, {"than its claim", SIZE("1Mi")},
                  {"than its claim", "{'spec':{'accessModes':['ReadWriteMany']}}"},
                  {"than its claim", "{'spec':{'volumeMode':'Block'}}"},
                  {"than its claim", "{'spec':{'storageClassName':'other'}}"},
                  {"than its class", "{'spec':{'persistentVolumeReclaimPolicy':'Retain'}}"},
                  {"than its class", ANNOTATE("kept.katena.io/every", "'1s'")},
                  {"than its class", ANNOTATE("kept.katena.io/copies", "'9'")},
                  {"than its class", ANNOTATE("kept.katena.io/failoverAfter", "'9999h'")},
                  {"than its class", ANNOTATE("kept.katena.io/freezeAtMost", "'9999h'")},
                  {"set " STORAGE_MIRROR, ANNOTATE(STORAGE_MIRROR, "'{}'")},
                  {"larger than", ANNOTATE("a", "'*250000'")},
                  {"larger than", "{'spec':{'claimRef':{'fieldPath':'*250000'}}}"},
                  {"named after it", "{'spec':{'hostPath':null,'local':{'path':'/etc'}}}"},
                  {"ownerReferences", "{'metadata':{'ownerReferences':[{'apiVersion':'v1','kind':'Node',"
                                      "'name':'house','uid':'1'}]}}"});
    assert_int_equal(wrong_rows, 0);
}

/* A directory of the volume "v" that the agent sets aside. */
static json_t *retained(void)
{
    json_auto_t *volume = admin_get(&api, "persistentvolumes", "v");
    json_auto_t *note = jq("{'volume':'v','created':" TIME "}");
    json_auto_t *record = jq("{'reason':'Diverged','node':'barn','time':" TIME ",'changedBytes':1,"
                             "'volumeChangedBytes':2,'keptClass':'kept','namespaceUID':'1-2'}");
    json_object_set(note, "spec", json_at(volume, "spec"));
    return retained_replica("/data/v_1", note, record);
}

/* Takes the volume. */
static bool gets_claim(json_t *volume, const char *size)
{
    json_auto_t *owned = volume, *made = NULL;
    json_set_str(json_at(volume, "spec", "capacity"), "storage", size);
    assert_int_equal(write_as_barn(CLIENT_CREATE, "persistentvolumes", owned, &made), 0);
    json_auto_t *record = retained_record(made);
    return *json_str_or_empty(record, "namespaceUID");
}

static void test_a_retained_volume(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "house", "{'on':{},'former':{'barn':'/data/v_1'}}");
    creations("persistentvolumes", retained(), RETAINED_RECORD, {NULL},
              {RETAINED_RECORD, NULL, "{'reason':'*1000'}"}, {RETAINED_RECORD, NULL, "{'time':'now'}"},
              {RETAINED_RECORD, NULL, "{'keptClass':'\\u001b[2J'}"}, {RETAINED_RECORD, NULL, "{'other':1}"},
              {RETAINED_RECORD, NULL, "{'namespaceUID':1}"}, {RETAINED_RECORD, NULL, "{'volumeCreated':1}"},
              {RETAINED_RECORD, NULL, "{'reclaimPolicy':[]}"}, {"its own replicas", NULL, "{'node':'shed'}"},
              {"its own replicas", NULL, "{'claim':'w'}"}, {"named after it", PATH("/etc")});
    json_auto_t *volume = retained();
    admin_add(&api, "persistentvolumes", json_incref(volume));
    volume_updates(kube_name(volume), RETAINED_RECORD, {NULL, NULL, "{'bytes':5,'swapped':true}"},
                   {NULL, ANNOTATE(RETAINED_SWAP_ERROR, "'it failed'")},
                   {RETAINED_SWAP_ERROR, ANNOTATE(RETAINED_SWAP_ERROR, "'*3000'")},
                   {RETAINED_RECORD, NULL, "{'bytes':'*250000'}"}, {RETAINED_RECORD, NULL, "{'swapped':1}"},
                   {RETAINED_RECORD, NULL, "{'changedBytes':-1}"},
                   {RETAINED_RECORD, NULL, "{'volumeChangedBytes':{}}"},
                   {"modify metadata", NULL, "{'claim':'w'}"});
    assert_int_equal(wrong_rows, 0);
}

static json_t *marked_as_retained(const char *name)
{
    json_t *volume = admin_get(&api, "persistentvolumes", name);
    json_auto_t *why = jq("{'reason':'ClaimDeleted','node':'barn','time':" TIME ",'namespaceUID':'1-2'}");
    retained_mark(volume, why, name);
    return volume;
}

#define retentions(name, ...) \
    try_rows(CLIENT_UPDATE, "persistentvolumes", marked_as_retained(name), RETAINED_RECORD, ROWS(__VA_ARGS__))

static void test_it_retains_its_own_volume_only_without_a_claim(void **state)
{
    (void)state;
    static const char *const own[][2] = {{"a", STORAGE_LOCAL}, {"b", STORAGE_KEPT}};
    for (size_t i = 0; i < COUNT(own); i++) {
        add_bound(own[i][0], own[i][1], "barn", NULL);
        retentions(own[i][0], {"modify"});
        admin_delete(&api, "persistentvolumeclaims", own[i][0]);
        retentions(own[i][0], {NULL}, {"modify", NULL, "{'claim':'w'}"}, {"modify", NULL, "{'node':'shed'}"},
                   {"modify", NULL, "{'reason':'Diverged'}"}, {"modify", NULL, "{'keptClass':'kept'}"},
                   {"modify", NULL, "{'reclaimPolicy':'Recycle'}"}, {RETAINED_RECORD, NULL, "{'time':'now'}"},
                   {RETAINED_RECORD, NULL, "{'namespaceUID':'*1000'}"},
                   {"modify", "{'metadata':{'labels':{'" STORAGE_RETAINED "':'other'}}}"},
                   {"modify", "{'spec':{'claimRef':{'namespace':'other'}}}"});
    }
    add_bound("c", STORAGE_KEPT, "house", NULL);
    admin_delete(&api, "persistentvolumeclaims", "c");
    retentions("c", {"volumes of other nodes"});
    assert_int_equal(wrong_rows, 0);
}

static void test_a_retained_volume_that_is_too_large_gets_no_claim(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "house", "{'on':{},'former':{'barn':'/data/v_1'}}");
    assert_true(gets_claim(retained(), "1Gi"));
    assert_false(gets_claim(retained(), "1Ti"));
}

/* ---- mirrored volumes ---- */

#define ENTRY(members) "{'replicas':{'barn':{" members "}}}"
#define BAD_ENTRY "entry to " STORAGE_MIRROR
#define TAKEOVER "'epoch':4,'primary':'barn','secondary':'house','former':'house','inSync':false"
#define FIRST(id) "{'id':'" id "','epoch':1,'primary':'barn','storage':'1Gi'}"
#define OTHER_MIRROR                                                                               \
    "{'id':'otherotherot','epoch':1,'primary':'house','replicas':{'house':{'key':'01020304" HEX_56 \
    "'},'gone':{'key':'05060708" HEX_56 "'}}}"

static void test_the_entry_of_a_replica(void **state)
{
    (void)state;
    add_bound("other", STORAGE_MIRRORED, "house", OTHER_MIRROR);
    add_bound("m", STORAGE_MIRRORED, "house",
              "{'id':'abcdefghijkl','epoch':3,'primary':'house','secondary':'barn','inSync':true}");
    volume_updates(
        "m", STORAGE_MIRROR,
        {NULL, NULL,
         ENTRY("'key':'0a0b0c0d" HEX_56 "','address':'192.0.2.7','port':7900,'token':'b2c4d5f6g7h8','state':"
               "'Consistent','problem':'*400','unable':true,'retained':'/data/m_1000.retained'")},
        {NULL, NULL, ENTRY("'address':'fd00::7','key':'05060708" HEX_56 "'")},
        {"collides", NULL, ENTRY("'key':'01020304" HEX_56 "'")},
        {"collides", NULL, ENTRY("'key':'f9020304*56'")}, {BAD_ENTRY, NULL, ENTRY("'key':'00'")},
        {BAD_ENTRY, NULL, ENTRY("'key':'x*63'")}, {BAD_ENTRY, NULL, ENTRY("'address':'example.com'")},
        {BAD_ENTRY, NULL, ENTRY("'port':65536")}, {BAD_ENTRY, NULL, ENTRY("'port':'7900'")},
        {BAD_ENTRY, NULL, ENTRY("'token':{}")}, {BAD_ENTRY, NULL, ENTRY("'state':'*33'")},
        {BAD_ENTRY, NULL, ENTRY("'problem':'\\u001b[2J'")}, {BAD_ENTRY, NULL, ENTRY("'problem':'*513'")},
        {BAD_ENTRY, NULL, ENTRY("'unable':'yes'")}, {BAD_ENTRY, NULL, ENTRY("'retained':[]")},
        {BAD_ENTRY, NULL, ENTRY("'other':1")}, {BAD_ENTRY, NULL, "{'replicas':{'barn':1}}"},
        {"this change", NULL, "{'replicas':{'house':{}}}"}, {"this change", NULL, "{'storage':'1Ti'}"},
        {NULL, TO_BARN("/data/m_abcdefghijkl"), "{" TAKEOVER ",'time':" TIME "}"},
        {"this time", NULL, "{" TAKEOVER ",'time':'*250000'}"},
        {"the path", TO_BARN("/a\\nb/m_abcdefghijkl"), "{" TAKEOVER ",'time':" TIME "}"},
        {"managedFields", MANAGED});
    assert_int_equal(wrong_rows, 0);
}

static void test_the_record_of_a_primary(void **state)
{
    (void)state;
    add_bound("other", STORAGE_MIRRORED, "house", OTHER_MIRROR);
    add_bound("new", STORAGE_MIRRORED, "barn", NULL);
    add_bound("m", STORAGE_MIRRORED, "barn",
              "{'id':'abcdefghijkl','epoch':3,'primary':'barn','storage':'2Gi'}");
    add_bound("promoted", STORAGE_MIRRORED, "barn", "{'id':'mnopqrstuvwx','epoch':3,'primary':'house'}");
    for (int i = 0; i < 2; i++)
        volume_updates(i ? "m" : "new", STORAGE_MIRROR, {NULL, NULL, FIRST("freshfreshfr")},
                       {"id of another", NULL, FIRST("otherotherot")},
                       {STORAGE_MIRROR, NULL, FIRST("../../../etc")},
                       {STORAGE_MIRROR, NULL, FIRST("*250000")},
                       {STORAGE_MIRROR, ANNOTATE(STORAGE_MIRROR, "'*250000'")}, {"modify spec", SIZE("1Ti")});
    volume_updates("m", STORAGE_MIRROR, {NULL, SIZE("2Gi")}, {"modify spec", SIZE("1Mi")});
    volume_updates("promoted", STORAGE_MIRROR, {"this change", NULL, FIRST("freshfreshfr")});
    assert_int_equal(wrong_rows, 0);
}

/* ---- other kinds ---- */

#define STATUS(members) "{'status':{" members "}}"
#define MIRRORED "{'type':'Mirrored','status':'False'}"

static void test_the_status_of_a_claim(void **state)
{
    (void)state;
    add_bound("v", STORAGE_KEPT, "barn", NULL);
    admin_patch(&api, "persistentvolumeclaims/status", "v",
                STATUS("'capacity':{'storage':'512Mi'},'conditions':[" MIRRORED
                       ",{'type':'FileSystemResizePending','status':'True'}]"));
    updates("persistentvolumeclaims/status", "v",
            {NULL, STATUS("'capacity':{'storage':'1Gi'},'conditions':[" MIRRORED "]")},
            {NULL, STATUS("'conditions':[" MIRRORED ",{'type':'Kept','status':'True','message':'*2000'}]")},
            {NULL, STATUS("'conditions':[" MIRRORED ",{'type':'NodeResizeError','status':'True'}],"
                          "'allocatedResourceStatuses':{'storage':'NodeResizeInfeasible'}")},
            {"larger than", STATUS("'conditions':[" MIRRORED ",{'type':'Kept','message':'*40000'}]")},
            {"conditions other", STATUS("'conditions':[{'type':'Mirrored','status':'True'}]")},
            {"conditions other", STATUS("'conditions':null")},
            {"status.capacity", STATUS("'capacity':{'storage':'2Gi'}")},
            {"status.capacity", STATUS("'capacity':{'storage':'1Mi'}")},
            {"status.capacity", STATUS("'capacity':{'cpu':'1'}")},
            {"allocatedResources", STATUS("'allocatedResources':{'storage':'1Ti'}")},
            {"other than status.capacity", STATUS("'phase':'Lost'")});
    assert_int_equal(wrong_rows, 0);
}

#define MADE(members) STATUS("'node':'barn','volume':'v'," members)

static void test_the_status_of_a_snapshot(void **state)
{
    (void)state;
    add_bound("v", STORAGE_LOCAL, "barn", NULL);
    admin_patch(&api, "nodes/status", "barn",
                STATUS("'declaredFeatures':['" NEEDS_COPIES "','" NEEDS_OWN_COPIES "']"));
    admin_create(&api, "claimsnapshots", "{'metadata':{'name':'s'},'spec':{'claim':'v'}}");
    updates(
        "claimsnapshots/status", "s",
        {NULL, MADE("'readyToUse':true,'copy':" COPY_ID ",'restoreSize':'1Gi','creationTime':" TIME)},
        {NULL, STATUS("'message':'*2047'")}, {"larger than", STATUS("'message':'*20000'")},
        {"status.copy", MADE("'copy':'../../x-1'")}, {"restoreSize", MADE("'restoreSize':'1Ti'")},
        {"restoreSize", MADE("'restoreSize':'-1'")}, {"another node", STATUS("'node':'house','volume':'v'")},
        {"another node", STATUS("'node':'barn','volume':'w'")}, {"readyToUse", STATUS("'readyToUse':'x'")});
    assert_int_equal(wrong_rows, 0);
}

static void test_the_annotations_and_the_status_of_its_node(void **state)
{
    (void)state;
    static const char *const annotations[][2] = {
        {NETWORK_LINK, "02:00:00:00:00:07 node-ports all-ways hosts wireguard=0a0b0c0d" HEX_56},
        {NETWORK_INGRESS_PORTS, "80,443"},
        {NETWORK_GATEWAY_PORTS, "80,31234"},
        {"katena.io/api-endpoint", "192.0.2.7:6443"},
        {"katena.io/allowed-unsafe-sysctls", "net.core.somaxconn,kernel.shmmax"},
        {"katena.io/majority-probe", "123456"},
        {"katena.io/hardware-labels", "cpu-cpuid.AVX=true,pci-0300_10de.present=true"},
        {"csi.volume.kubernetes.io/nodeid", "{\\'driver\\':\\'barn\\'}"},
        {"volumes.kubernetes.io/controller-managed-attach-detach", "true"}};
    label_node("barn", AGENT_ALLOW_INGRESS);
    for (size_t i = 0; i < COUNT(annotations); i++) {
        const char *key = annotations[i][0];
        mem_auto char *honest = mem_printf(ANNOTATE("%s", "'%s'"), key, annotations[i][1]);
        mem_auto char *large = mem_printf(ANNOTATE("%s", "'*17000'"), key);
        mem_auto char *escape = mem_printf(ANNOTATE("%s", "'\\u001b[2J'"), key);
        updates("nodes", "barn", {NULL, honest}, {key, large}, {key, escape});
    }
    updates("nodes", "barn",
            {"key of server house", ANNOTATE(NETWORK_LINK, "'none wireguard=01020304" HEX_56 "'")},
            {"managedFields", MANAGED});
    updates("nodes/status", "barn", {NULL, STATUS("'volumesInUse':['*200'],'images':[{'names':['*200']}]")},
            {"larger than", STATUS("'images':[{'names':['*300000']}]")}, {"images", STATUS("'images':'x'")});
    assert_int_equal(wrong_rows, 0);
}

static void test_the_size_of_its_other_objects(void **state)
{
    (void)state;
    updates("pods/status", "barn", {NULL, STATUS("'message':'*100000'")},
            {"larger than", STATUS("'message':'*1100000'")});
    creations("leases", jq("{'metadata':{'name':'barn','namespace':'kube-node-lease'}}"), NULL,
              {NULL, "{'spec':{'holderIdentity':'barn'}}"},
              {"larger than", "{'spec':{'holderIdentity':'*20000'}}"},
              {"another node", "{'metadata':{'name':'shed'}}"});
    creations(
        "csinodes", jq("{'metadata':{'name':'barn'},'spec':{'drivers':[]}}"), NULL,
        {NULL, "{'spec':{'drivers':[{'name':'d','nodeID':'barn'}]}}"},
        {"larger than", "{'spec':{'drivers':[{'name':'d','nodeID':'barn','topologyKeys':['*300000']}]}}"},
        {"another node", "{'metadata':{'name':'shed'}}"});
    creations("podcertificaterequests", jq("{'metadata':{'name':'r','namespace':'default'}}"), NULL,
              {"larger than", "{'spec':{'signerName':'*600000'}}"});
    assert_int_equal(wrong_rows, 0);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_it_writes_only_replicated_volumes_that_concern_it),
    CASE(test_the_entries_of_a_secondary),
    CASE(test_the_state_of_a_primary),
    CASE(test_a_takeover),
    CASE(test_the_path_capacity_and_metadata_of_its_volumes),
    CASE(test_it_deletes_a_volume_only_after_its_claim),
    CASE(test_a_new_volume),
    CASE(test_a_retained_volume),
    CASE(test_it_retains_its_own_volume_only_without_a_claim),
    CASE(test_a_retained_volume_that_is_too_large_gets_no_claim),
    CASE(test_the_entry_of_a_replica),
    CASE(test_the_record_of_a_primary),
    CASE(test_the_status_of_a_claim),
    CASE(test_the_status_of_a_snapshot),
    CASE(test_the_annotations_and_the_status_of_its_node),
    CASE(test_the_size_of_its_other_objects),
};
SHARED_MAIN(tests, open_server, agents_close_server)
