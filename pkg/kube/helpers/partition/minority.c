/* See minority.h. */
#include "helpers/partition/minority.h"

#include <string.h>

bool minority_is_read_only(struct client *client, const char *namespace)
{
    struct partition_view view;
    client_partition(client, namespace, &view);
    return minority_refuses(&view);
}

bool minority_has_refused(const struct err *err)
{
    return err->code == ERR_UNAVAILABLE && strstr(err->message, MINORITY_REFUSAL);
}
