/* What stays of a volume whose fill from a snapshot ends, or is interrupted. */
#include "json_text.h"
#include "scratch.h"

#include "base/mem.h"
#include "codec/json.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/volume_fill.h"

#include <unistd.h>

static json_t *begin(const char *data_dir, const char *name)
{
    json_t *volume =
        jq("{'metadata':{'name':'%s','annotations':{}},'spec':{'claimRef':{'namespace':'shop','name':'%s'}}}",
           name, name);
    mem_auto char *path = mem_printf("%s/storage/%s_0", data_dir, name);
    struct err err;
    local_volume_place(volume, "a", path);
    assert_int_equal(volume_fill_begin(data_dir, volume, LOCAL_LIMIT_NEVER, &err), 0);
    assert_int_equal(access(path, F_OK), 0);
    assert_false(volume_fill_is_complete(volume));
    return volume;
}

static void test_only_an_incomplete_volume_is_discarded(void **state)
{
    (void)state;
    struct scratch dir;
    struct err err;
    scratch_make_in_memory(&dir);
    json_auto_t *whole = begin(dir.path, "whole"), *partial = begin(dir.path, "partial");
    assert_int_equal(volume_fill_end(dir.path, whole, &err), 0);
    json_auto_t *claims = volume_fill_claims(dir.path), *expected = jq("['shop/partial']");
    assert_true(json_equal(claims, expected));

    assert_int_equal(volume_fill_discard(dir.path, "shop", "whole", &err), 0);
    assert_int_equal(volume_fill_discard(dir.path, "shop", "partial", &err), 0);
    assert_true(volume_fill_is_complete(whole));
    assert_int_equal(access(local_volume_path(partial), F_OK), -1);
    json_auto_t *left = volume_fill_claims(dir.path);
    assert_int_equal(json_array_size(left), 0);
    scratch_remove(&dir);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_an_incomplete_volume_is_discarded)};
UNIT_MAIN(tests)
