/* What an import reports about objects that will behave differently. */
#include "json_text.h"

#include "base/mem.h"
#include "import/plan.h"

#include <string.h>

static char *notes_of(const char *resource, const char *annotations)
{
    json_auto_t *object = jq("{'metadata':{'annotations':{%s}}}", annotations), *notes = json_array();
    json_decref(import_object(resource, object, NULL, notes));
    return json_dumps(notes, 0);
}

static void test_annotations_that_close_a_route_are_reported(void **state)
{
    (void)state;
    mem_auto char *ingress =
        notes_of("ingresses.networking.k8s.io", "'nginx.ingress.kubernetes.io/auth-url':'http://login',"
                                                "'traefik.ingress.kubernetes.io/router.middlewares':'login',"
                                                "'nginx.ingress.kubernetes.io/rewrite-target':'/'");
    assert_non_null(strstr(ingress, "blocks its paths: nginx.ingress.kubernetes.io/auth-url"));
    assert_non_null(strstr(ingress, "blocks its paths: traefik.ingress.kubernetes.io/router.middlewares"));
    assert_non_null(strstr(ingress, "rewrite-target has no effect"));
    mem_auto char *service = notes_of("services", "'konghq.com/plugins':'key'");
    assert_non_null(strstr(service, "blocks the paths to it: konghq.com/plugins"));
}

static void test_annotations_that_are_honoured_are_not_reported(void **state)
{
    (void)state;
    mem_auto char *notes = notes_of("ingresses.networking.k8s.io",
                                    "'traefik.ingress.kubernetes.io/router.entrypoints':'websecure',"
                                    "'haproxy.org/allow-list':'10.0.0.0/8','example.com/auth':'x'");
    assert_string_equal(notes, "[]");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_annotations_that_close_a_route_are_reported),
    cmocka_unit_test(test_annotations_that_are_honoured_are_not_reported),
};
UNIT_MAIN(tests)
