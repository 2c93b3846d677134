/*
 * What a command prints: results as text or as JSON (-o json), errors, and colour. The format belongs to the
 * process. Main thread only. Functions that print end the progress line (progress.h) first.
 */
#ifndef KATENA_CMD_OUTPUT_H
#define KATENA_CMD_OUTPUT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* Takes the value of -o. Returns -1 to go on, or the exit status after printing an error. */
int output_set_format(const char *format);
/* The same for commands whose other options are read elsewhere: removes -o and --output from argv. */
int output_take_format(int *argc, char **argv);
bool output_is_json(void);

/* Prints a value, indented, with characters that a terminal would hide or obey escaped. */
void output_json(const json_t *value);
/* The same without the final newline, as an item of a list that is streamed at this depth. */
void output_json_item(const json_t *value, int depth);

/* Prints the value under -o json, and otherwise the text and a newline. Takes ownership of the value. */
__attribute__((format(printf, 2, 3))) void output_result(json_t *value, const char *format, ...);

/* Prints a line with names that others have chosen, escaping what a terminal would hide or obey. */
__attribute__((format(printf, 1, 2))) void output_line(const char *format, ...);

/* New JSON strings: of text that need not be valid UTF-8, such as a path; of bytes; of a time. */
json_t *output_string(const char *text);
json_t *output_hex(const uint8_t *bytes, size_t len);
json_t *output_time(int64_t time_us);

/* Prints "katena: MESSAGE" and a newline on standard error. */
__attribute__((format(printf, 1, 2))) void output_error(const char *format, ...);

enum color { COLOR_RESET, COLOR_BOLD, COLOR_GOOD, COLOR_WARNING, COLOR_BAD };

/* Whether a stream is a terminal that understands escape sequences. */
bool output_is_terminal(FILE *stream);
/* The escape sequence of a colour; "" unless the stream is such a terminal and $NO_COLOR is unset or empty.
 */
const char *output_color(FILE *stream, enum color color);
/* printf in a colour. */
__attribute__((format(printf, 2, 3))) void output_colored(enum color color, const char *format, ...);

#endif
