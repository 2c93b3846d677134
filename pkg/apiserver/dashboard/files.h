/* The static files of the dashboard, which cmake/bundle_page.py builds from ui/. */
#ifndef KATENA_DASHBOARD_FILES_H
#define KATENA_DASHBOARD_FILES_H

#include <stddef.h>

struct page_file {
    const char *name; /* NULL: the end of the table */
    const char *type, *tag;
    const unsigned char *gzip;
    size_t gzip_len, len;
};
extern const struct page_file page_files[];

#endif
