/*
 * The directory <data-dir>/images: imports its archives when they come or change, and reports each file that
 * it skips, once for each version of the file. It has no thread, and no timer unless an import is pending.
 *
 * Threads: one at a time; the calls block.
 */
#ifndef KATENA_IMAGE_IMAGE_FOLDER_H
#define KATENA_IMAGE_IMAGE_FOLDER_H

#include "image/images.h"

#define IMAGE_FOLDER_NEVER INT64_MAX

struct image_folder;

/* All outlives the folder. */
struct image_folder_options {
    struct images *images;
    const char *data_dir;
    void (*report)(void *arg, const char *problem); /* in addition to the log */
    void *arg;
};

/* Creates the directory, and imports what is new in it. */
struct image_folder *image_folder_open(const struct image_folder_options *options);
void image_folder_close(struct image_folder *folder); /* NULL is fine */

/* Can be read when image_folder_sync is due. -1: the directory cannot be watched, and is polled. */
int image_folder_fd(const struct image_folder *folder);

/* The runtime may have lost its images: the next image_folder_sync looks at the imported archives again. */
void image_folder_recheck(struct image_folder *folder);

/* Returns when it is due again without that, as a time of clock_mono_us. An import ends when cancel_fd can be
 * read. */
int64_t image_folder_sync(struct image_folder *folder, int cancel_fd);

#endif
