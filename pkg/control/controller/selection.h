/* A controller manager (manager.h) that runs only some of its controllers. Any thread. */
#ifndef KATENA_CONTROLLER_SELECTION_H
#define KATENA_CONTROLLER_SELECTION_H

#include "controller/manager.h"

#include <stddef.h>

/* The static name of each controller, as in the series workqueue_*; NULL after the last. */
const char *manager_controller_name(size_t index);

/* As manager_start, with the controllers whose names are members of the object names, which is not kept.
 * NULL: all. */
struct manager *manager_start_selected(const struct manager_options *options, const json_t *names);

#endif
