/* Reads through an image archive: finds the names of its images, and checks that it is complete. */
#include "cri/image.h"

#include "base/mem.h"
#include "codec/json.h"
#include "cri/archive_reader.h"

#include <stdlib.h>
#include <string.h>

enum {
    BLOCK = IMAGE_TAR_BLOCK,
    NAME_SIZE = 100,
    SIZE = 124,
    SIZE_SIZE = 12,
    SUM = 148,
    SUM_SIZE = 8,
    TYPE = 156
};
enum { INDEX_MAX = 4 << 20, CHUNK = 128 * BLOCK };

struct scan {
    struct archive_reader *reader;
    const struct sink *copy; /* NULL: layers are skipped */
    json_t *names;
    int64_t next_size; /* from a pax header; -1: none */
    char *chunk;
};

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

/* Octal, or binary behind a first byte of 0x80. */
static uint64_t number_of(const unsigned char *field, size_t len)
{
    char octal[SIZE_SIZE + 1] = "";
    uint64_t number = 0;
    for (size_t i = 1; i < len; i++)
        number = number << 8 | field[i];
    memcpy(octal, field, len);
    return *field == 0x80 ? number : strtoull(octal, NULL, 8);
}

static bool is_header(const unsigned char *block)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < BLOCK; i++)
        sum += i >= SUM && i < SUM + SUM_SIZE ? ' ' : block[i];
    return sum == number_of(block + SUM, SUM_SIZE);
}

static int read_blocks(struct scan *s, void *out, size_t len, struct err *err)
{
    ssize_t n = archive_reader_read(s->reader, out, len, err);
    return n < 0 ? (int)n : (size_t)n < len ? err_set(err, ERR_CORRUPT, "the file is truncated") : 0;
}

static int pass_on(struct scan *s, const void *data, size_t len, struct err *err)
{
    return s->copy ? s->copy->write(s->copy->arg, data, len, err) : 0;
}

/* keep may be NULL. */
static int read_contents(struct scan *s, uint64_t size, struct buf *keep, struct err *err)
{
    uint64_t left = size + -size % BLOCK;
    int rc = 0;
    if (!keep && !s->copy)
        return archive_reader_skip(s->reader, left) ? 0 : err_set(err, ERR_CORRUPT, "the file is truncated");
    for (size_t len; !rc && left; left -= len) {
        len = left < CHUNK ? left : CHUNK;
        rc = read_blocks(s, s->chunk, len, err) ?: pass_on(s, s->chunk, len, err);
        if (!rc && keep)
            buf_append(keep, s->chunk, len);
    }
    return rc;
}

static int read_entry(struct scan *s, const unsigned char *header, struct err *err)
{
    char name[NAME_SIZE + 1] = "";
    buf_auto struct buf text = BUF_INIT;
    memcpy(name, header, NAME_SIZE);
    const char *base = strncmp(name, "./", 2) == 0 ? name + 2 : name;
    bool pax = header[TYPE] == 'x', has_contents = header[TYPE] < '1' || header[TYPE] > '6';
    bool index = !pax && (strcmp(base, "manifest.json") == 0 || strcmp(base, "index.json") == 0);
    uint64_t size = s->next_size >= 0 ? (uint64_t)s->next_size : number_of(header + SIZE, SIZE_SIZE);
    size = has_contents ? size : 0;
    int rc = read_contents(s, size, (pax || index) && size <= INDEX_MAX ? &text : NULL, err);
    const char *long_size = pax ? strstr(buf_str(&text), " size=") : NULL;
    s->next_size = long_size ? strtoll(long_size + strlen(" size="), NULL, 10) : -1;
    if (!rc && index && text.len) {
        json_auto_t *content = json_parse(text.data, size, NULL);
        (*base == 'm' ? add_docker : add_oci)(s->names, content);
    }
    return rc;
}

/* The checksum of compressed data comes last. */
static int read_rest(struct scan *s, struct err *err)
{
    ssize_t n;
    while ((n = archive_reader_read(s->reader, s->chunk, CHUNK, err)) > 0)
        ;
    return (int)n;
}

int image_archive_scan(struct archive_reader *reader, const struct sink *copy, json_t *names, struct err *err)
{
    static const char zeros[2 * BLOCK];
    mem_auto char *chunk = mem_alloc(CHUNK);
    struct scan s = {reader, copy, names, -1, chunk};
    unsigned char header[BLOCK];
    int rc;
    while (!(rc = read_blocks(&s, header, BLOCK, err)) && is_header(header))
        if ((rc = pass_on(&s, header, BLOCK, err) ?: read_entry(&s, header, err)))
            return rc;
    if (!rc && memcmp(header, zeros, BLOCK) != 0)
        rc = err_set(err, ERR_CORRUPT,
                     "it is damaged, or not a tar archive that is plain or compressed by gzip or zstd");
    rc = rc ?: read_rest(&s, err);
    /* Between two entries, the end of the input alone would count as the end of the archive. */
    pass_on(&s, zeros, rc ? 1 : sizeof(zeros), NULL);
    return rc;
}

json_t *image_archive_names(const char *path)
{
    json_t *names = json_array();
    struct archive_reader *reader = archive_reader_open(path, NULL);
    if (reader)
        image_archive_scan(reader, NULL, names, NULL);
    archive_reader_close(reader);
    return names;
}
