/* A shared library for the test of base/deferred.h. */
#ifndef KATENA_TEST_DEFERRED_LIBRARY_H
#define KATENA_TEST_DEFERRED_LIBRARY_H

struct late_text {
    char bytes[256];
};

/* As printf. The result is too large for registers. */
struct late_text late_print(const char *format, ...) __attribute__((format(printf, 1, 2)));
int late_errno(void);
int late_twice(int number);

#endif
