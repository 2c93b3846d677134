/* The end of katena check: what a node keeps on its disk, and what a year will add. */
#ifndef KATENA_CMD_CHECK_ROOM_H
#define KATENA_CMD_CHECK_ROOM_H

/* Prints it. The node may be running. */
void check_room(const char *data_dir);

#endif
