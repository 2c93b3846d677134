/* Files that kubectl reads. */
#include "json_text.h"

#include "codec/json.h"
#include "manifest/documents.h"

/* The objects, or a part of the error. */
static void assert_read(const char *bytes, size_t len, const char *wanted)
{
    buf_auto struct buf file = BUF_INIT;
    struct err err;
    buf_append(&file, bytes, len);
    json_auto_t *objects = manifest_documents(&file, &err);
    if (!objects && !strstr(err.message, wanted))
        fail_msg("%s", err.message);
    json_auto_t *value = objects ? jq("%s", wanted) : NULL;
    if (objects && !json_equal(objects, value))
        fail_msg("%s", json_dumps(objects, 0));
}
#define READ(bytes, wanted) assert_read(bytes, sizeof(bytes) - 1, wanted)

static void test_json_is_read_as_json(void **state)
{
    (void)state;
    READ("{\"a\": \"\\ud83d\\udfe2\\/}\"}", "[{'a':'\xf0\x9f\x9f\xa2/}'}]");
    READ("\n{\"a\":1}{\"a\":2,\"a\":3}\n\t{\"a\":4}\n", "[{'a':1},{'a':3},{'a':4}]");
    READ("{\"a\":1}\n---\na: 2\n", "[{'a':1},{'a':2}]");
    READ("{a: 1}\n---\n{\"a\": 2} # two\n", "[{'a':1},{'a':2}]");
    READ("{\"a\":1}\n{\"a\":", "JSON object 2");
    READ("{\n\"a\":1}\n---\na: b: c\n", "line 4");
    READ("{a: 80.0, b: [1e3, 0.5]}", "[{'a':80,'b':[1000,0.5]}]");
    READ("", "[]");
}

static void test_encodings(void **state)
{
    (void)state;
    READ("\xef\xbb\xbf{\"a\":1}{\"a\":2}", "[{'a':1},{'a':2}]");
    READ("\xef\xbb\xbfx: 1\r\n---\r\n\xef\xbb\xbfx: 2\r\n", "[{'x':1},{'x':2}]");
    READ("\xff\xfe{\0}\0{\0\"\0x\0\"\0:\0\"\0\x3d\xd8\xe2\xdf\"\0}\0", "[{},{'x':'\xf0\x9f\x9f\xa2'}]");
    READ("\xfe\xff\0x\0:\0 \0\xe9", "[{'x':'\xc3\xa9'}]");
    READ("# caf\xe9\nx: 1\n", "[{'x':1}]");
}

static void test_lists(void **state)
{
    (void)state;
    READ("{kind: List, items: [{kind: A}, {kind: List, items: [{kind: B}]}]}", "[{'kind':'A'},{'kind':'B'}]");
    READ("{apiVersion: v1, kind: PodList, items: [{}]}", "[{'apiVersion':'v1','kind':'Pod'}]");
    READ("kind: List\nitems:\n", "[]");
    READ("{kind: Menu, metadata: {name: m}, items: []}",
         "[{'kind':'Menu','metadata':{'name':'m'},'items':[]}]");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_json_is_read_as_json),
    cmocka_unit_test(test_encodings),
    cmocka_unit_test(test_lists),
};
UNIT_MAIN(tests)
