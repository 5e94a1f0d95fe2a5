/* Counts a node's written bytes by kind of file, and those of LMDB by table. Included by node_counters.c. */
#include <limits.h>
#include <stdatomic.h>
#include <string.h>

static void count_destination(const char *name, size_t name_length, uint64_t bytes) {
    while (atomic_exchange(&counters->is_locked, 1)) {}
    for (struct destination *it = counters->destinations; it < counters->destinations + DESTINATIONS_MAX; it++) {
        if (!it->name[0]) memcpy(it->name, name, name_length < sizeof it->name ? name_length : sizeof it->name - 1);
        if (strncmp(it->name, name, name_length) || (name_length < sizeof it->name && it->name[name_length])) continue;
        it->bytes += bytes;
        break;
    }
    counters->is_locked = 0;
}

/* The parts of LMDB's file format that lead from a meta page to the pages of each table. */
enum { PAGE_BYTES = 4096, PAGES_MAX = 1 << 24, BRANCH_PAGE = 1, OVERFLOW_VALUE = 1, TABLE_VALUE = 2 };
struct page {
    uint64_t number;
    uint16_t unused, flags, end_of_offsets, start_of_nodes, offsets[(PAGE_BYTES - 16) / 2];
};
struct node {
    uint16_t low, high, flags, key_bytes;
    char key[];
};
enum { ROOT_OF_TABLE = 40, FREE_LIST_IN_META = 40, TABLE_LIST_IN_META = 88 };

/* The pages that the open transaction has written. Only one thread of a node writes to LMDB. */
static uint8_t is_written[PAGES_MAX];

static uint64_t number_at(const char *bytes) {
    uint64_t number;
    memcpy(&number, bytes, sizeof number);
    return number;
}

/* Returns the bytes that were written to a tree. LMDB copies the path to each changed page, so the walk follows only
 * written pages. The tables that the tree lists are counted under their own names. */
static uint64_t count_tree(int file, uint64_t number) {
    struct page page;
    if (number >= PAGES_MAX || !is_written[number]) return 0;
    is_written[number] = 0;
    if (pread(file, &page, PAGE_BYTES, number * PAGE_BYTES) != PAGE_BYTES) return 0;
    uint64_t bytes = PAGE_BYTES;
    for (int index = 0; index < (page.end_of_offsets - 16) / 2; index++) {
        const struct node *node = (const void *)((const char *)&page + page.offsets[index]);
        const char *value = node->key + node->key_bytes;
        uint64_t low_bits = node->low | (uint64_t)node->high << 16;
        if (page.flags & BRANCH_PAGE) {
            bytes += count_tree(file, low_bits | (uint64_t)node->flags << 32);
        } else if (node->flags & TABLE_VALUE) {
            char name[sizeof counters->destinations->name];
            snprintf(name, sizeof name, "table %.*s", node->key_bytes, node->key);
            uint64_t table_bytes = count_tree(file, number_at(value + ROOT_OF_TABLE));
            if (table_bytes) count_destination(name, strlen(name), table_bytes);
        } else if (node->flags & OVERFLOW_VALUE && number_at(value) < PAGES_MAX && is_written[number_at(value)]) {
            is_written[number_at(value)] = 0;
            bytes += (low_bits + 16 + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
        }
    }
    return bytes;
}

/* A commit ends with a write to one of the two meta pages. */
static void count_lmdb_write(int file, off_t offset, size_t bytes) {
    char meta[TABLE_LIST_IN_META + ROOT_OF_TABLE + 8];
    if (offset >= 2 * PAGE_BYTES) {
        if ((offset + bytes) / PAGE_BYTES <= PAGES_MAX) memset(is_written + offset / PAGE_BYTES, 1, bytes / PAGE_BYTES);
    } else if (pread(file, meta, sizeof meta, offset / PAGE_BYTES * PAGE_BYTES) == sizeof meta) {
        uint64_t own_bytes = bytes + count_tree(file, number_at(meta + FREE_LIST_IN_META + ROOT_OF_TABLE)) +
                             count_tree(file, number_at(meta + TABLE_LIST_IN_META + ROOT_OF_TABLE));
        count_destination("LMDB's own pages", strlen("LMDB's own pages"), own_bytes);
    }
}

/* Other files are named by their folder and extension. A negative offset means the file's own position. */
static void count_by_destination(int file, off_t offset, size_t bytes) {
    char link[32], path[PATH_MAX] = "", name[sizeof counters->destinations->name];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    char *base = readlink(link, path, sizeof path - 1) > 0 ? strrchr(path, '/') : NULL;
    if (!base) return;
    *base++ = 0;
    if (!strcmp(base, "data.mdb")) return count_lmdb_write(file, offset < 0 ? lseek(file, 0, SEEK_CUR) - (off_t)bytes : offset, bytes);
    const char *folder = strstr(path, "/data/"), *extension = strrchr(base, '.');
    folder = folder ? folder + strlen("/data/") : "";
    snprintf(name, sizeof name, "%.*s/*%s", (int)strcspn(folder, "0123456789"), folder, extension ? extension : "");
    count_destination(name, strlen(name), bytes);
}
