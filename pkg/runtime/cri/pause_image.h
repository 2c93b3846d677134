/* Keeps the sandbox image, which no registry has, in the node's own containerd. Any thread; it blocks. */
#ifndef KATENA_CRI_PAUSE_IMAGE_H
#define KATENA_CRI_PAUSE_IMAGE_H

#include "cri/runtime.h"

/* Builds and imports the image if it is missing. It replaces another image of that name, such as the empty
 * one of 0.10.1 on arm64. */
int pause_image_ensure(struct cri_runtime *rt, const char *data_dir, struct err *err);

#endif
