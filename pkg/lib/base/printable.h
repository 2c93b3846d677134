/* For text of other programs or hosts that goes into an object or to a terminal. Pure. */
#ifndef KATENA_BASE_PRINTABLE_H
#define KATENA_BASE_PRINTABLE_H

/* Replaces each byte that is no printable ASCII character with '?', in place. Returns text. */
static inline char *make_printable(char *text)
{
    for (char *at = text; *at; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
    return text;
}

#endif
