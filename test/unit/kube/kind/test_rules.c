/* What the kind files and the rules have to agree about. */
#include "unit.h"

#include "kind/kind.h"
#include "object/registry.h"

/* Else an update of the subresource would change all of the object, or nothing. */
static void test_parts_that_change_are_known(void **state)
{
    (void)state;
    for (size_t i = 0; i < registry_count(); i++) {
        const struct schema_kind *kind = registry_at(i);
        for (size_t n = 0; n < kind->subresource_count; n++) {
            const char *name = kind->subresources[n].name;
            if (schema_has_text(kind->subresources[n].verbs, "update") && strcmp(name, "status") != 0 &&
                strcmp(name, "scale") != 0 && strcmp(name, "proxy") != 0 && !kind_part(kind, name))
                fail_msg("%s/%s can be updated, and is no part among the rules", kind->plural, name);
        }
    }
}

static void test_parts_are_subresources(void **state)
{
    (void)state;
    for (size_t i = 0; i < registry_count(); i++)
        for (const struct kind_part *part = kind_rules(registry_at(i))->parts; part && part->subresource;
             part++)
            assert_non_null(schema_subresource_find(registry_at(i), part->subresource));
}

/* What may be held has something that holds it at first, and an exclusive term can be let go of. */
static void test_pairs_are_whole(void **state)
{
    (void)state;
    for (size_t i = 0; i < registry_count(); i++) {
        const struct kind_rules *rules = kind_rules(registry_at(i));
        assert_true(!rules->held == !rules->hold);
        assert_true(!rules->exclusive == !rules->release);
        assert_true(!rules->indexed.field == !rules->indexed.term);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_parts_that_change_are_known),
    cmocka_unit_test(test_parts_are_subresources),
    cmocka_unit_test(test_pairs_are_whole),
};
UNIT_MAIN(tests)
