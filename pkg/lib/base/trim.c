/* See trim.h. */
#include "base/trim.h"

#include <string.h>

#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define WHITE_SPACE " \t\r\n\v\f"

char *trim(char *text)
{
    if (!strncmp(text, BYTE_ORDER_MARK, strlen(BYTE_ORDER_MARK)))
        text += strlen(BYTE_ORDER_MARK);
    text += strspn(text, WHITE_SPACE);
    for (size_t len = strlen(text); len && strchr(WHITE_SPACE, text[len - 1]);)
        text[--len] = '\0';
    return text;
}

char *trim_next_line(char **rest, int *number)
{
    while (*rest && **rest) {
        char *line = *rest, *end = line + strcspn(line, "\r\n");
        *rest = end + (!strncmp(end, "\r\n", 2) ? 2 : *end != '\0');
        *end = '\0';
        if (number)
            ++*number;
        line = trim(line);
        if (*line)
            return line;
    }
    return NULL;
}
