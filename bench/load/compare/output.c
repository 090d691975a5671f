// This file writes the reports of a session and of a single run.
#include "bench/load/compare/compare_private.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bench/load/bounds.h"
#include "bench/load/load.h"
#include "bench/load/recording/show.h"
#include "bench/load/replay/replay.h"
#include "engine/base/must.h"
#include "engine/client/security.h"

static bool is_stdout(const char *path)
{
    return path && strcmp(path, "-") == 0;
}

static bool can_write(const char *path)
{
    // What exists is not opened: that would end the reader of a named pipe.
    struct stat found;
    bool existed = path && lstat(path, &found) == 0;
    if (!path || is_stdout(path) || (existed && !S_ISDIR(found.st_mode) && access(path, W_OK) == 0))
        return true;
    FILE *f = fopen(path, "ae");
    if (!f) {
        load_say("%s: %s", path, strerror(errno));
        return false;
    }
    fclose(f);
    if (!existed)
        unlink(path);
    return true;
}

bool compare_can_write(const struct compare_config *config)
{
    return can_write(config->html) && can_write(config->json);
}

static void complete(const struct compare_config *config, struct comparison *result)
{
    struct summary *recorded = config->replay && config->html ? summary_make(config->replay->file) : NULL;
    if (recorded) {
        show_overview(recorded, &result->recording);
        summary_free(recorded);
    }
    result->title = result->alone ? "Benchmark of one cluster" : "Comparison of two clusters";
    for (uint32_t side = 0; side < compare_sides(result); side++) {
        struct compare_target *t = &result->targets[side];
        t->address = config->brokers[side];
        t->label = config->labels[side];
        if (!config->security[side])
            continue;
        const char *protocol = link_security_get(config->security[side], "security.protocol");
        t->protocol = protocol ? protocol : "PLAINTEXT";
    }
}

static int write_as(void (*render)(const struct comparison *, struct sbuf *), const struct comparison *result,
                    const char *path)
{
    struct sbuf text = {0};
    if (!path)
        return 0;
    render(result, &text);
    int status = load_write(path, &text);
    sbuf_free(&text);
    return status;
}

int compare_present(const struct compare_config *config, struct comparison *result)
{
    complete(config, result);
    int status = is_stdout(config->json) || is_stdout(config->html) ? 0 : write_as(compare_text, result, "-");
    status |= write_as(compare_html, result, config->html);
    return status | write_as(compare_json, result, config->json);
}

static int write_page(const struct compare_config *config, const struct conduct *run, const char *notes)
{
    struct comparison *result = must_calloc(1, sizeof(*result));
    struct compare_load *load = compare_new_load(result, NULL, run->run->plan);
    result->alone = true;
    load->e2e_warning = run->warnings[WARN_E2E];
    report_alarms(run, &result->outage);
    compare_keep_round(result, 0, 0, run);
    complete(config, result);
    result->targets[0].address = run->run->plan->brokers;
    if (run->warnings[WARN_REPLICAS]) { // a single run leaves its topic, and this one says how to delete it
        result->targets[0].default_replicas = 0;
        sbuf_printf(&result->notes, "Warning: %s\n", run->warnings[WARN_REPLICAS]);
    }
    if (report_fault(run))
        sbuf_printf(&result->notes, "Warning: this run failed: %s.\n", report_fault(run));
    if (run->interrupted)
        sbuf_puts(&result->notes, "Warning: this run was interrupted.\n");
    for (const char *line = run->run->effects ? sbuf_cstr(&run->run->effects->warnings) : ""; *line;
         line = strchr(line, '\n') + 1)
        sbuf_printf(&result->notes, "Warning: %.*s\n", (int)strcspn(line, "\n"), line);
    if (run->generators)
        sbuf_printf(&result->notes, "The results of %u generators, merged by histogram.\n", run->generators);
    bounds_judge(run, &result->notes, NULL);
    sbuf_puts(&result->notes, notes ? notes : "");
    int status = write_as(compare_html, result, config->html);
    compare_free(result);
    free(result);
    return status;
}

int compare_report_run(const struct compare_config *config, const struct conduct *run, const char *notes)
{
    int status = report_write(run, config->json, notes, !is_stdout(config->json) && !is_stdout(config->html));
    return config->html && write_page(config, run, notes) ? 1 : status;
}
