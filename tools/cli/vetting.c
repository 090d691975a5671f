#include "tools/cli/vetting.h"

static void warn(const struct cli *c, const struct vet_finding *f)
{
    if (f->level == VET_NOTE)
        cli_note(c, "%s", f->text);
    else
        cli_warn("%s", f->text);
}

void vetting_warn(const struct cli *c, const struct vet *v)
{
    for (const struct vet_finding *f = v->first; f; f = f->next)
        warn(c, f);
}

void vetting_print(struct cli *c, const struct vet *v)
{
    for (const struct vet_finding *f = v->first; f; f = f->next) {
        if (f->level == VET_REFUSAL)
            cli_error(c, "%s", f->text);
        else
            warn(c, f);
    }
}

int vetting_report(struct cli *c, const struct vet *v, int rc)
{
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    for (const struct vet_finding *f = v->first; f; f = f->next)
        if (f->level == VET_REFUSAL)
            return cli_error(c, "%s", f->text);
    vetting_warn(c, v);
    return v->worst < VET_LOSS || cli_sure(c, "What is lost cannot be restored.") ? CLI_OK : CLI_FAILED;
}
