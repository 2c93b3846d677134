/*
 * Trims what editors add to the small text files that users write: white space and byte order marks. Pure;
 * both functions work in place.
 */
#ifndef KATENA_BASE_TRIM_H
#define KATENA_BASE_TRIM_H

/* The text without a byte order mark and white space at its beginning, and without white space at its end. */
char *trim(char *text);

/* The next line that is not blank, trimmed; NULL at the end. Lines end with LF, CRLF or CR. *rest moves
 * behind it, and *number (may be NULL; 0 at first) becomes the line's. */
char *trim_next_line(char **rest, int *number);

#endif
