// This file deletes versions, subjects and contexts. A softly deleted version keeps its id and its number, and is served by id.
#include "tools/registry/store/registry_private.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "tools/registry/store/names.h"

struct deletion {
    struct registry_change change;
    bool permanent;
    int32_t asked; // the version; 0: all
    // What was decided.
    int32_t number, *numbers;
    uint32_t numbers_n, numbers_cap;
    const struct registry_version *referrer;
};

// A softly deleted schema still needs its references, to decode old records.
static bool is_harmless(void *arg, const struct registry_version *referrer, int32_t number)
{
    struct deletion *d = arg;
    bool goes_too = !d->asked && !strcmp(referrer->subject->name, d->change.call->subject);
    if (goes_too || (d->asked && number != d->number) || (referrer->deleted && !d->permanent))
        return true;
    d->referrer = referrer;
    return false;
}

// R12.
static int check_referrers(struct deletion *d)
{
    struct registry_call *c = d->change.call;
    d->referrer = NULL;
    registry_each_referrer(&c->registry->store, c->subject, is_harmless, d);
    if (!d->referrer)
        return REGISTRY_OK;
    return registry_refuse(c, REGISTRY_REFERENCED,
                           "Subject '%s' is referenced by version %d of subject '%s' (id %d).", c->subject,
                           d->referrer->number, d->referrer->subject->name, d->referrer->id);
}

// This follows the permanent deletion of a subject's last version. Its settings stay during an import, which may delete as it goes.
static void drop_subject(struct registry_call *c, const struct registry_subject *subject,
                         struct registry_batch *b)
{
    registry_record_tombstones(b, subject->slots[REGISTRY_DELETION].keys);
    if (registry_is_importing(c))
        return;
    registry_record_tombstones(b, subject->slots[REGISTRY_CONFIG].keys);
    registry_record_tombstones(b, subject->slots[REGISTRY_MODE].keys);
}

// Compaction will remove the records with these ids (R3).
static void keep_highest_id(struct registry_call *c, struct registry_batch *b)
{
    if (!SL_CANARY(REGISTRY_FORGETS_HIGHEST))
        registry_record_highest_id(b, c->subject, registry_highest_id(&c->registry->store, c->subject));
}

static int decide_version(struct registry_change *x, struct registry_batch *b)
{
    struct deletion *d = SL_CONTAINER_OF(x, struct deletion, change);
    struct registry_call *c = x->call;
    struct registry_version *v;
    int rc = registry_get_version(c, d->asked, d->permanent || d->asked != REGISTRY_LATEST, &v);
    if (rc)
        return rc;
    d->number = v->number;
    if (v->deleted && !d->permanent)
        return registry_refuse(
            c, REGISTRY_VERSION_SOFT_DELETED,
            "Version %d of subject '%s' was soft deleted. Set permanent=true to delete it permanently.",
            v->number, c->subject);
    if (!v->deleted && d->permanent)
        return registry_refuse(c, REGISTRY_VERSION_NOT_SOFT_DELETED,
                               "Version %d of subject '%s' must be soft deleted first.", v->number,
                               c->subject);
    if ((rc = registry_check_mode(c)) || (rc = check_referrers(d)))
        return rc;
    if (d->permanent) {
        keep_highest_id(c, b);
        registry_record_tombstones(b, v->keys);
        if (v->subject->versions_n == 1)
            drop_subject(c, v->subject, b);
    } else {
        registry_record_version(b, c->subject, v->number, v->id, &v->schema->content, &v->schema->guid, true);
    }
    return REGISTRY_OK;
}

static int decide_subject(struct registry_change *x, struct registry_batch *b)
{
    struct deletion *d = SL_CONTAINER_OF(x, struct deletion, change);
    struct registry_call *c = x->call;
    struct registry_version *last;
    int rc = registry_get_version(c, REGISTRY_LATEST, true, &last);
    if (rc)
        return rc;
    const struct registry_subject *subject = last->subject;
    bool live = registry_find_version(subject, REGISTRY_LATEST, false);
    if (!live && !d->permanent)
        return registry_refuse(c, REGISTRY_SUBJECT_SOFT_DELETED,
                               "Subject '%s' was soft deleted. Set permanent=true to delete it permanently.",
                               c->subject);
    if (live && d->permanent)
        return registry_refuse(c, REGISTRY_SUBJECT_NOT_SOFT_DELETED,
                               "Subject '%s' must be soft deleted first.", c->subject);
    if ((rc = registry_check_mode(c)) || (rc = check_referrers(d)))
        return rc;
    if (d->permanent)
        keep_highest_id(c, b);
    else
        registry_record_subject_deleted(b, c->subject, last->number);
    d->numbers_n = 0;
    for (uint32_t i = 0; i < subject->versions_n; i++) {
        const struct registry_version *v = subject->versions[i];
        if (v->deleted != d->permanent)
            continue;
        MUST_ROOM(d->numbers, d->numbers_n, d->numbers_cap);
        d->numbers[d->numbers_n++] = v->number;
        registry_record_tombstones(b, d->permanent ? v->keys : NULL);
    }
    if (d->permanent)
        drop_subject(c, subject, b);
    return REGISTRY_OK;
}

static int decide_context(struct registry_change *x, struct registry_batch *b)
{
    struct registry_call *c = x->call;
    const struct registry_context *context = registry_find_context(&c->registry->store, c->subject);
    if (!registry_prefix_length(c->subject))
        return registry_refuse(c, REGISTRY_NOT_PERMITTED, "The default context cannot be deleted.");
    if (context && context->ids)
        return registry_refuse(c, REGISTRY_CONTEXT_NOT_EMPTY,
                               "The context has schemas: delete them permanently first.");
    registry_record_tombstones(b, context ? context->keys : NULL);
    return registry_check_mode(c);
}

static int commit(struct registry_change *x)
{
    int rc = registry_authorize(x->call, false);
    return rc ? rc : registry_change_commit(x);
}

int registry_delete_version(struct registry_call *c, int32_t *number, bool permanent)
{
    struct deletion d = {
        .change = {.call = c, .decide = decide_version}, .permanent = permanent, .asked = *number};
    int rc = commit(&d.change);
    *number = d.number;
    return rc;
}

int registry_delete_subject(struct registry_call *c, bool permanent, int32_t **numbers, uint32_t *n)
{
    struct deletion d = {.change = {.call = c, .decide = decide_subject}, .permanent = permanent};
    int rc = commit(&d.change);
    *numbers = must_array(&c->arena, d.numbers_n, sizeof(**numbers));
    for (*n = 0; *n < d.numbers_n; ++*n)
        (*numbers)[*n] = d.numbers[*n];
    free(d.numbers);
    return rc;
}

int registry_delete_context(struct registry_call *c)
{
    return commit(&(struct registry_change){.call = c, .decide = decide_context});
}
