/* What is told of the process. */
#include "unit.h"

#include "http/paths/metrics.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static double value_of(const struct buf *text, const char *name)
{
    char line[128];
    snprintf(line, sizeof(line), "\n%s ", name);
    const char *at = strstr(buf_str(text), line);
    if (!at)
        fail_msg("no %s in %s", name, buf_str(text));
    return at ? strtod(at + strlen(line), NULL) : 0;
}

static void test_process(void **state)
{
    (void)state;
    struct buf before = BUF_INIT, after = BUF_INIT;
    metrics_process(&before);
    int fd = dup(0);
    metrics_process(&after);
    close(fd);
    assert_true(value_of(&after, "process_open_fds") == value_of(&before, "process_open_fds") + 1);
    assert_true(value_of(&after, "process_max_fds") >= value_of(&after, "process_open_fds"));
    assert_true(value_of(&after, "process_resident_memory_bytes") > 100000);
    assert_true(value_of(&after, "process_virtual_memory_bytes") >
                value_of(&after, "process_resident_memory_bytes"));
    assert_true(value_of(&after, "process_cpu_seconds_total") >=
                value_of(&before, "process_cpu_seconds_total"));
    /* The clocks count whole ticks; an hour is long for a unit test. */
    double age = (double)time(NULL) - value_of(&after, "process_start_time_seconds");
    assert_true(age > -2 && age < 3600);
    buf_free(&before);
    buf_free(&after);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_process)};

UNIT_MAIN(tests)
