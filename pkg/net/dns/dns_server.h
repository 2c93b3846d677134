/* Answers the queries of pods, from what the node sends through a channel (channel.h). */
#ifndef KATENA_DNS_DNS_SERVER_H
#define KATENA_DNS_DNS_SERVER_H

#include <stdbool.h>

#define DNS_SERVER_COMMAND "dns-server"
#define DNS_SERVER_NAME "katena-dns" /* of its process */

/* Takes its end of the channel, and returns when the node says so. If the node dies, it serves on for ten
 * minutes. own_process: it has the process to itself, confines it (sandbox/sandbox.h), has it killed
 * if it hangs (hang_timer.h), and holds a read lock on the data directory, by which the next node finds it.
 */
void dns_server_run(int fd, bool own_process);

#endif
