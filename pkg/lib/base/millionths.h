/* Decimal numbers as integers that count millionths, so that all nodes compute alike. Pure. */
#ifndef KATENA_BASE_MILLIONTHS_H
#define KATENA_BASE_MILLIONTHS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MILLIONTHS_ONE INT64_C(1000000)
#define MILLIONTHS_TEXT_MAX 24

/* Reads an optional sign, one to nine digits, and optionally a point and more digits, of which six count.
 * False for any other text. */
bool millionths_parse(int64_t *out, const char *text, size_t len);
/* The same for a number that is followed by a unit, such as "%". */
bool millionths_parse_with_unit(int64_t *out, const char *text, const char *unit);

/* The shortest form: "21.5", "-3". A rule of the chain depends on it. Returns out. */
char *millionths_print(char out[MILLIONTHS_TEXT_MAX], int64_t value);

#endif
