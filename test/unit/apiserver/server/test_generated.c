/* Names that the API makes (metadata.generateName), where chance would have it that they are taken. */
#include "api_fixture.h"

#include "base/rand.h"

static unsigned same; /* so many suffixes more are all the same */

void __real_rand_suffix(char *out, size_t len);
void __wrap_rand_suffix(char *out, size_t len);

void __wrap_rand_suffix(char *out, size_t len)
{
    if (!same) {
        __real_rand_suffix(out, len);
        return;
    }
    same--;
    memset(out, 'x', len);
    out[len] = '\0';
}

static void test_another_name_is_tried(void **state)
{
    (void)state;
    static const char body[] = "{\"metadata\":{\"generateName\":\"map-\"}}";
    struct api_fixture f;
    api_fixture_open(&f);
    same = 3; /* the first map has it, the second tries it twice */
    json_auto_t *first = api_ok(&f, 201, API_CREATE, "configmaps", "default", "", body);
    json_auto_t *second = api_ok(&f, 201, API_CREATE, "configmaps", "default", "", body);
    assert_string_equal(json_str_or_empty(first, "metadata", "name"), "map-xxxxx");
    assert_string_not_equal(json_str_or_empty(second, "metadata", "name"), "map-xxxxx");
    assert_int_equal(same, 0);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_another_name_is_tried),
};

UNIT_MAIN(tests)
