/* Runs the import of image archives (image/image_folder.h) as a task of the kubelet. */
#ifndef KATENA_KUBELET_IMAGE_WATCH_H
#define KATENA_KUBELET_IMAGE_WATCH_H

struct kubelet;
struct image_watch;

/* Imports what is there already, before it returns. */
struct image_watch *image_watch_new(struct kubelet *k);
/* Needs the kubelet's wakeups. NULL is fine for both; the pool has stopped before the second. */
void image_watch_start(struct image_watch *w);
void image_watch_free(struct image_watch *w);

/* After a restart of the runtime, which may have lost its images. Any thread; NULL is fine. */
void image_watch_recheck(struct image_watch *w);

#endif
