/*
 * Puts the callbacks of libmicrohttpd under the watchdog (base/watchdog.h), since its threads never block.
 * One that waits for a client or for events is in no callback. On those threads.
 */
#ifndef KATENA_HTTP_WATCHDOG_H
#define KATENA_HTTP_WATCHDOG_H

#include <microhttpd.h>

#define HTTP_THREAD_NAME "an HTTP thread"

/* In the place of MHD_create_response_from_callback. */
struct MHD_Response *http_response_from_callback(uint64_t size, size_t block_size,
                                                 MHD_ContentReaderCallback read, void *arg,
                                                 MHD_ContentReaderFreeCallback end);

#endif
