#include "tools/cli/compat/partition_file.h"

#include <string.h>

#include "engine/base/sort.h"
#include "tools/cli/lines.h"

enum { TOPIC_MAX = 249 };

int partition_name_compare(const void *a, const void *b)
{
    const struct partition_name *x = a, *y = b;
    int order = strcmp(x->topic, y->topic);
    return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

// The name of a member that one object has twice, or NULL. Kafka would take its last value, and json_member its first.
static const char *repeated_member(const struct json *j)
{
    const char *name = NULL;
    for (uint32_t i = 0; i < j->items_n && !name; i++) {
        const struct json *item = &j->items[i],
                          *first = j->type == JSON_OBJECT ? json_member(j, item->name) : item;
        name = first != item ? item->name : repeated_member(item);
    }
    return name;
}

static const struct json *parse_file(struct cli *c, const char *path)
{
    struct lines in;
    const struct json *root = NULL;
    const char *text;
    char err[256];
    size_t n;
    int rc = lines_open(&in, path, false);
    if (rc) {
        compat_fail(c, stderr, "%s: %s", path, strerror(-rc));
        return NULL;
    }
    if (!lines_all(&in, &text, &n))
        compat_fail(c, stderr, "%s: %s", path, in.error);
    else if (!(root = json_parse(text, n, &c->arena, err, sizeof(err))))
        compat_fail(c, stderr, "%s is not valid JSON: %s", path, err);
    lines_close(&in);
    return root;
}

bool partition_file_int(const struct json *number, int64_t lo, int64_t hi, int64_t *out)
{
    char digits[24];
    struct json whole = *number;
    const char *point = number->type == JSON_NUMBER ? strchr(number->text, '.') : NULL;
    if (point && !point[1 + strspn(point + 1, "0")] && (size_t)(point - number->text) < sizeof(digits)) {
        whole.text_n = (size_t)(point - number->text);
        whole.text = memcpy(digits, number->text, whole.text_n);
        digits[whole.text_n] = 0;
    }
    return json_int(&whole, lo, hi, out);
}

const struct json *partition_file_array(struct cli *c, const char *path, const char *member)
{
    const struct json *root = parse_file(c, path);
    int64_t number;
    if (!root)
        return NULL;
    const struct json *version = json_member(root, "version"), *array = json_member(root, member);
    const char *twice = repeated_member(root);
    if (twice)
        compat_fail(c, stderr, "%s: an object has the member \"%s\" twice", path, twice);
    else if (version && !partition_file_int(version, 1, 1, &number))
        compat_fail(c, stderr, "%s: \"version\" must be 1", path);
    else if (!array || array->type != JSON_ARRAY)
        compat_fail(c, stderr, "%s: must be an object with the array \"%s\"", path, member);
    else
        return array;
    return NULL;
}

const char *partition_file_topic(const struct json *object)
{
    const struct json *topic = json_member(object, "topic");
    bool ok = topic && topic->type == JSON_STRING && topic->text_n <= TOPIC_MAX &&
              strlen(topic->text) == topic->text_n;
    return ok ? topic->text : NULL;
}

struct partition_entry *partition_file_read(struct cli *c, const char *path, uint32_t *n)
{
    const struct json *array = partition_file_array(c, path, "partitions");
    if (!array)
        return NULL;
    struct partition_entry *v = compat_array(c, array->items_n, sizeof(*v));
    *n = array->items_n;
    for (uint32_t i = 0; i < *n; i++) {
        const char *topic = partition_file_topic(&array->items[i]);
        const struct json *number = json_member(&array->items[i], "partition");
        int64_t partition;
        if (!topic || !number || !partition_file_int(number, 0, INT32_MAX, &partition)) {
            compat_fail(c, stderr, "%s: entry %u needs a \"topic\" and a \"partition\" number", path, i + 1);
            return NULL;
        }
        v[i] = (struct partition_entry){{topic, (int32_t)partition}, &array->items[i]};
    }
    sl_sort(v, *n, sizeof(*v), partition_name_compare);
    for (uint32_t i = 1; i < *n; i++)
        if (partition_name_compare(&v[i - 1], &v[i]) == 0) {
            compat_fail(c, stderr, "%s contains duplicate topic partitions: %s-%d", path, v[i].name.topic,
                        v[i].name.partition);
            return NULL;
        }
    return v;
}
