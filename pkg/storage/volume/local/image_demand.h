/* How large a claim has to be for a set of files to fit into a new ext4 image. Pure. */
#ifndef KATENA_VOLUME_IMAGE_DEMAND_H
#define KATENA_VOLUME_IMAGE_DEMAND_H

#include "base/err.h"

#include <stdint.h>
#include <sys/types.h>

/* What files take in an ext4. It begins as zeros. Each name of a file counts as a share of it. */
struct image_demand {
    double bytes, inodes;
};

/* size: without holes. links: how many names the file has; 0: it is counted with another one. */
void image_demand_add(struct image_demand *demand, const char *path, mode_t mode, uint64_t size,
                      nlink_t links);

/* An image of cow/cow.h or a replica, or one of size_limit.h. */
enum image_kind { IMAGE_COPY_ON_WRITE, IMAGE_SIZE_LIMIT };

/* What an image for that capacity holds at least. */
struct image_demand image_demand_limit(enum image_kind kind, int64_t capacity);

/* The least capacity, from that one up, that certainly holds the files. */
int64_t image_demand_capacity(const struct image_demand *demand, enum image_kind kind, int64_t capacity);

/* ERR_TOO_LARGE, with a capacity that would do: the files do not fit. */
int image_demand_check(const struct image_demand *demand, enum image_kind kind, int64_t capacity,
                       struct err *err);

#endif
