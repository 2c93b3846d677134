/* Reading the names in an image archive, without its layers. */
#include "cri/image.h"

#include "base/mem.h"
#include "codec/json.h"
#include "cri/archive_reader.h"

#include <stdlib.h>
#include <string.h>

enum { BLOCK = 512, NAME = 0, NAME_SIZE = 100, SIZE = 124, SIZE_SIZE = 12, INDEX_MAX = 4 << 20 };

/* The next file of the archive; NULL: it is no JSON. */
static json_t *read_json(struct archive_reader *reader, size_t size)
{
    char *text mem_auto = mem_alloc(size + 1);
    return archive_reader_read(reader, text, size, NULL) == (ssize_t)size ? json_parse(text, size, NULL)
                                                                          : NULL;
}

/* manifest.json of `docker save`: [{"RepoTags": […]}] */
static void add_docker(json_t *names, const json_t *manifest)
{
    size_t i;
    json_t *image;
    json_array_foreach(manifest, i, image) json_array_extend(names, json_object_get(image, "RepoTags"));
}

/* index.json of an OCI layout: {"manifests": [{"annotations": {…}}]} */
static void add_oci(json_t *names, const json_t *index)
{
    size_t i;
    json_t *image;
    json_array_foreach(json_object_get(index, "manifests"), i, image)
    {
        json_t *name = json_at(image, "annotations", "io.containerd.image.name");
        if (!name)
            name = json_at(image, "annotations", "org.opencontainers.image.ref.name");
        if (json_is_string(name))
            json_array_append(names, name);
    }
}

json_t *image_archive_names(const char *path)
{
    json_t *names = json_array();
    char header[BLOCK + 1] = "";
    struct archive_reader *reader = archive_reader_open(path, NULL);
    while (reader && archive_reader_read(reader, header, BLOCK, NULL) == BLOCK && *header) {
        char name[NAME_SIZE + 1] = "", octal[SIZE_SIZE + 1] = "";
        memcpy(name, header + NAME, NAME_SIZE);
        memcpy(octal, header + SIZE, SIZE_SIZE);
        size_t size = strtoull(octal, NULL, 8), left = (size + BLOCK - 1) / BLOCK * BLOCK;
        const char *base = strncmp(name, "./", 2) == 0 ? name + 2 : name;
        if (size <= INDEX_MAX && (strcmp(base, "manifest.json") == 0 || strcmp(base, "index.json") == 0)) {
            json_auto_t *content = read_json(reader, size);
            left -= size;
            (*base == 'm' ? add_docker : add_oci)(names, content);
        }
        if (!archive_reader_skip(reader, left))
            break;
    }
    archive_reader_close(reader);
    return names;
}
