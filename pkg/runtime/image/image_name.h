/* Image references, in the format of registries and Docker: [HOST[:PORT]/]PATH[:TAG][@DIGEST]. Pure. */
#ifndef KATENA_IMAGE_IMAGE_NAME_H
#define KATENA_IMAGE_IMAGE_NAME_H

/* What is wrong with it, in the words of Docker's parser, the caller's; NULL: nothing. */
char *image_name_problem(const char *name);

/* The repository with its registry, without tag and digest: "nginx:1" is "docker.io/library/nginx". The
 * caller's. */
char *image_name_repository(const char *name);

/* The whole name as the runtime lists it: "nginx" is "docker.io/library/nginx:latest". The caller's. */
char *image_name_full(const char *name);

#endif
