/* Parses the XML responses of S3. Pure; the caller owns the results. */
#ifndef KATENA_BACKUP_S3_XML_H
#define KATENA_BACKUP_S3_XML_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* The text of the first element of that name; NULL: there is none. */
char *s3_xml_element(const char *xml, const char *name);

/* From a page of ListObjectVersions, what is of no use any more: of each key below prefix whose last change
 * was before a time, the earlier versions, and then its delete marker. Never the current content.
 * {KEY: [VERSION ID]}, in the order in which they may be deleted; NULL: it is no such answer.
 * *next is the key behind which the next page begins; NULL: there is none. */
json_t *s3_xml_stale_versions(const char *xml, const char *prefix, int64_t before_us, char **next);

#endif
