/* Delivers a message of alert_plan.h: by POST to a URL, or by mail. The caller's thread waits, for some
 * seconds at most. An error names the host, and nothing else of a URL. */
#ifndef KATENA_ALERT_SEND_H
#define KATENA_ALERT_SEND_H

#include "alert/alerts.h"

#include <jansson.h>

int alert_send(const struct alert_options *options, const char *receiver, const json_t *message,
               struct err *err);

#endif
