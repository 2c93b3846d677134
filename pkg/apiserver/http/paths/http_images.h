/*
 * /katena/v1/images/NODE: the images of a node; without a name, of this one. GET lists them. POST passes its
 * body on to the node's service (IMAGES_SERVICE of image/images.h).
 */
#ifndef KATENA_HTTP_IMAGES_H
#define KATENA_HTTP_IMAGES_H

#include "http/http_internal.h"

int http_images_list(struct http_work *work);
int http_images_change(struct http_work *work);

#endif
