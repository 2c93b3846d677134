/* Lines of files as editors save them. */
#include "unit.h"

#include "base/trim.h"

static void lines_are_trimmed_and_counted(void **state)
{
    char text[] = "\xef\xbb\xbf one two \r\n\r\n \t\nthree\rfour", *rest = text;
    int number = 0;
    (void)state;
    assert_string_equal(trim_next_line(&rest, &number), "one two");
    assert_string_equal(trim_next_line(&rest, &number), "three");
    assert_int_equal(number, 4);
    assert_string_equal(trim_next_line(&rest, &number), "four");
    assert_null(trim_next_line(&rest, &number));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(lines_are_trimmed_and_counted),
};
UNIT_MAIN(tests)
