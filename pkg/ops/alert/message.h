/* The text of a message about alerts (alert_plan.h), and the JSON that each kind of receiver takes. Pure. */
#ifndef KATENA_ALERT_MESSAGE_H
#define KATENA_ALERT_MESSAGE_H

#include <jansson.h>

/* A receiver that rejects a message gets the next smaller one. */
enum alert_size {
    ALERT_FULL,
    ALERT_SHORT,   /* some hundred bytes of text, and no details */
    ALERT_MINIMAL, /* only the reasons: nothing that a user has chosen */
    ALERT_SIZES
};

struct alert_format;

/* Of a URL, by its host or its fragment "#format=NAME"; NULL: it names a format that does not exist. */
const struct alert_format *alert_format_of(const char *url);
extern const struct alert_format alert_format_mail; /* {"title", "text"} */

/* The caller's. alerts is not empty, and from is the name of the node. */
json_t *alert_message(const struct alert_format *format, enum alert_size size, const json_t *alerts,
                      const char *from);

#endif
