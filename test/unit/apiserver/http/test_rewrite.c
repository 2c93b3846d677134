/* Links in the pages of a server behind a proxy. */
#include "json_text.h"

#include "base/mem.h"
#include "http/proxy/rewrite.h"

static void test_a_page_grows_within_a_bound(void **state)
{
    (void)state;
    mem_auto char *prefix = mem_printf("/api/v1/namespaces/a/pods/b:%01000d/proxy", 80);
    buf_auto struct buf page = BUF_INIT, out = BUF_INIT;
    buf_puts(&page, "<img");
    for (int i = 0; i < 20000; i++)
        buf_puts(&page, " src=/");
    rewrite_html(&out, &(struct rewrite){prefix, {"pod:80", "api"}}, &page);
    assert_non_null(strstr(buf_str(&out), prefix));
    assert_true(out.len < 5u << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_page_grows_within_a_bound)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
